// Expands LZF, with which Redis compresses the strings of a dump.
//
//   000lllll, bytes           l + 1 bytes as they are
//   lllddddd, [u8 m], u8 d    l + 2 bytes, or 9 + m if l is 7, repeated from d + 1 bytes back (d has 13 bits)

/** Most bytes that one compressed byte can become. */
export const LZF_RATIO_MAX = 88

/** The `length` bytes that `source` stands for; null: it is invalid, or stands for another number of bytes. */
export function expandLzf(source: Buffer, length: number): Buffer | null {
  const target = Buffer.allocUnsafe(length)
  let end = 0
  for (let at = 0; at < source.length;) {
    const control = source[at++] as number
    let count = control >> 5
    if (count === 0) {
      count = control + 1
      if (at + count > source.length || end + count > length) return null
      for (; count > 0; count -= 1) target[end++] = source[at++] as number
      continue
    }
    if (at + (count === 7 ? 2 : 1) > source.length) return null
    count += 2 + (count === 7 ? (source[at++] as number) : 0)
    let from = end - ((control & 0x1f) << 8) - (source[at++] as number) - 1
    if (from < 0 || end + count > length) return null
    // The two ranges may overlap, so the copy goes byte by byte.
    for (; count > 0; count -= 1) target[end++] = target[from++] as number
  }
  return end === length ? target : null
}
