// The ways in which editors and shells save the same text.

const crlf = (text: string): string => text.replaceAll('\n', '\r\n')
const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le')
const utf32 = (text: string): Buffer =>
  Buffer.from(Uint32Array.from([...text], each => each.codePointAt(0) ?? 0).buffer)

export const ENCODINGS: Readonly<Record<string, (text: string) => Buffer>> = {
  plain: text => Buffer.from(text),
  CRLF: text => Buffer.from(crlf(text)),
  CR: text => Buffer.from(text.replaceAll('\n', '\r')),
  'UTF-8 with a mark': text => Buffer.from(`\ufeff${crlf(text)}`),
  'UTF-16LE with a mark': text => utf16(`\ufeff${crlf(text)}`),
  'UTF-16BE with a mark': text => utf16(`\ufeff${text}`).swap16(),
  'UTF-16LE': text => utf16(text),
  'UTF-16BE': text => utf16(crlf(text)).swap16(),
  'UTF-32LE with a mark': text => utf32(`\ufeff${text}`),
  'UTF-32BE with a mark': text => utf32(`\ufeff${text}`).swap32(),
}
