// The name of a key, group, consumer or channel. It takes one line, whatever its bytes are.

import type { Bytes } from '../../api/schemas/common.ts'
import { short } from '../text/bytes.ts'

const CHARACTERS_MAX = 300

/** @param path of the page that the name links to */
export function Name({ of, path }: { of: Bytes; path?: string }) {
  const text = short(of, CHARACTERS_MAX)
  const name = (
    <bdi class="name" title={text}>
      {text === '' ? <i>(empty)</i> : text}
    </bdi>
  )
  return path === undefined ? name : <a href={`#/${path}`}>{name}</a>
}
