// The name of a key, group, consumer or channel. It takes one line, whatever its bytes are.

import type { Bytes } from '../../api/schemas/common.ts'
import { short, shortName } from '../text/bytes.ts'

const CHARACTERS_MAX = 300

/** @param path of the page that the name links to */
export function Name({ of, path }: { of: Bytes; path?: string }) {
  const text = shortName(of, CHARACTERS_MAX)
  return path === undefined ? line(text) : <a href={`#/${path}`}>{line(text)}</a>
}

/** Free text that a client wrote, such as the reason of a failure. */
export function Phrase({ of }: { of: Bytes }) {
  return line(short(of, CHARACTERS_MAX))
}

const line = (text: string) => (
  <bdi class="name" title={text}>
    {text}
  </bdi>
)
