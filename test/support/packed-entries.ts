// The packed form of XADDMANY, written from docs/reference/batches.md and apart from the product's code.

type Word = string | number | Uint8Array

function varint(value: number): Buffer {
  return value < 128
    ? Buffer.of(value)
    : Buffer.concat([Buffer.of((value % 128) + 128), varint(value >> 7)])
}

function sized(words: readonly Word[]): Buffer[] {
  const all = words.map(word => Buffer.from(typeof word === 'number' ? `${word}` : word))
  return all.flatMap(bytes => [varint(bytes.length), bytes])
}

/** @param entries each has names and values in turn */
export function packed(entries: readonly (readonly Word[])[]): Buffer {
  let before = Buffer.alloc(0)
  const parts = entries.flatMap(fields => {
    const [names, values] = [0, 1].map(side => sized(fields.filter((_, i) => i % 2 === side)))
    const head = Buffer.concat([varint(fields.length / 2), ...names])
    const isSame = head.equals(before)
    before = head
    return [...(isSame ? [] : [head]), Buffer.of(0), ...values]
  })
  return Buffer.concat(parts)
}

/** A command with its packed entries as words. */
export function unpacked(argv: readonly Buffer[]): Buffer[] {
  if (`${argv[0]}` !== 'XADDMANY' || `${argv.at(-2)}` !== 'PACKED') return [...argv]
  const bytes = argv.at(-1)
  const words = argv.slice(0, -2)
  let at = 0
  const number = (): number =>
    bytes[at++] < 128 ? bytes[at - 1] : bytes[at - 1] - 128 + 128 * number()
  const word = (): Buffer => {
    const length = number()
    at += length
    return bytes.subarray(at - length, at)
  }
  for (let names: Buffer[] = []; at < bytes.length;) {
    const count = number()
    if (count > 0) names = Array.from({ length: count }, word)
    else words.push(Buffer.from(`${names.length}`), ...names.flatMap(name => [name, word()]))
  }
  return words
}
