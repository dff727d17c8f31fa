// Names and payloads that clients have written, as text for a terminal. No control character gets through.

/** Controls, invisible formats such as a change of direction, and line separators. */
const UNSAFE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu
const PLAIN = /^[\w{}:@./*-]+$/
/** Longer texts are cut. `--json` has them whole. */
const SHOWN_MAX = 256

/** JSON text with the same value, in which only the line breaks of the layout are control characters. */
export function safeJson(json: string): string {
  return json.replace(UNSAFE, found =>
    found === '\n' ? found : found.split('').map(escaped).join(''),
  )
}

/** A sentence that may repeat names, in one line. */
export function safeText(text: string): string {
  return text.replace(UNSAFE, found => found.split('').map(escaped).join(''))
}

function escaped(unit: string): string {
  return `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`
}

/** A simple word as it is, any other text in quotes and with escapes. */
export function shown(value: Buffer | string): string {
  const text = value.toString()
  if (text.length > SHOWN_MAX)
    return `${safeJson(JSON.stringify(text.slice(0, SHOWN_MAX)))}... (${Buffer.byteLength(value)} bytes)`
  return PLAIN.test(text) ? text : safeJson(JSON.stringify(text))
}
