// One value as text, JSON or hex.

import { useMemo, useState } from 'preact/hooks'
import type { Bytes } from '../../api/schemas/common.ts'
import { bytesOf, hexDump, visible } from '../text/bytes.ts'
import { size } from '../text/format.ts'
import { indented, isJson } from '../text/json.ts'
import { Name } from './name.tsx'

type View = 'Text' | 'JSON' | 'Hex'

/** A browser needs seconds to lay out megabytes. */
const SHOWN_BYTES_MAX = 32 * 1024

export function Payload({ name, value }: { name: Bytes; value: Bytes }) {
  const bytes = useMemo(() => bytesOf(value), [value])
  const views = useMemo((): readonly View[] => {
    if (typeof value !== 'string') return ['Hex', 'Text']
    return isJson(value) ? ['JSON', 'Text', 'Hex'] : ['Text', 'Hex']
  }, [value])
  const [view, setView] = useState(views[0])
  const text = useMemo(() => {
    const start = bytes.subarray(0, SHOWN_BYTES_MAX)
    if (view === 'Hex') return hexDump(start)
    const decoded = new TextDecoder('utf-8', { ignoreBOM: true }).decode(start)
    return visible(view === 'JSON' ? indented(decoded) : decoded, '\n\t')
  }, [bytes, view])
  return (
    <div class="payload">
      <div class="heading">
        <Name of={name} />
        <small>{size(bytes.length)}</small>
        <div class="tools switch">
          {views.map(each => (
            <button
              type="button"
              key={each}
              aria-pressed={each === view}
              onClick={() => setView(each)}
            >
              {each}
            </button>
          ))}
        </div>
      </div>
      <pre class={view === 'Hex' ? 'hex' : ''}>{text}</pre>
      {bytes.length > SHOWN_BYTES_MAX && (
        <p class="note">
          Showing the first {size(SHOWN_BYTES_MAX)}.{' '}
          <button type="button" class="link" onClick={() => download(bytes)}>
            Download the value
          </button>
        </p>
      )}
    </div>
  )
}

function download(bytes: Uint8Array): void {
  const blob = new Blob([bytes.slice()], { type: 'application/octet-stream' })
  const link = Object.assign(document.createElement('a'), {
    href: URL.createObjectURL(blob),
    download: 'value.bin',
  })
  link.click()
  URL.revokeObjectURL(link.href)
}
