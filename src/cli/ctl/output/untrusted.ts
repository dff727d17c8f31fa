// Names and payloads that clients have written, as text for a terminal. No control character gets through.

import { escapeHidden } from '../../../base/readable.ts'

const PLAIN = /^[\w{}:@./*-]+$/
/** Longer texts are cut. `--json` has them whole. */
const SHOWN_MAX = 256

/** JSON text with the same value, in which only the line breaks of the layout are control characters. */
export function safeJson(json: string): string {
  return escapeHidden(json, '\n')
}

/** A sentence that may repeat names, in one line. */
export function safeText(text: string): string {
  return escapeHidden(text)
}

/** A simple word as it is, any other text in quotes and with escapes. */
export function shown(value: Buffer | string): string {
  const text = value.toString()
  if (text.length > SHOWN_MAX)
    return `${safeJson(JSON.stringify(text.slice(0, SHOWN_MAX)))}... (${Buffer.byteLength(value)} bytes)`
  return PLAIN.test(text) ? text : safeJson(JSON.stringify(text))
}
