// Many random members of a table: the same ones, for the same numbers, as `MemberTable.random` visits one by one.
//
// In a large table a draw mostly waits for memory. Here the draws are made ahead in batches, and short loops read what
// they need, so that the CPU waits for many of them at once.

import { Prng } from '../prng.ts'
import { PAGE_MEMBERS_MAX, type Page, type VisitMember } from './member-page.ts'

const BATCH = 128

/** @param directory the pages by the highest `bits` bits of a hash, which are at least one. They have `size` members */
export function drawerOf(
  directory: readonly Page[],
  bits: number,
  size: number,
  prng: Prng,
  visit: VisitMember,
): () => void {
  const { positions, firsts, counts, widths } = indexOf(directory, bits, size)
  const ahead = new Prng()
  const pages: Page[] = []
  const places = new Uint32Array(BATCH)
  const starts = new Uint32Array(BATCH)
  const states = new Uint32Array(BATCH)
  const fetched = new Uint8Array(BATCH)
  const fill = (): void => {
    ahead.seed(prng.state | 0)
    for (let k = 0; k < BATCH;) {
      const place = ahead.next() >>> (32 - bits)
      const i = ahead.below(PAGE_MEMBERS_MAX << (widths[place] as number))
      if (i >= (counts[place] as number)) continue
      places[k] = place
      starts[k] = (firsts[place] as number) + i
      states[k] = ahead.state
      k += 1
    }
    for (let k = 0; k < BATCH; k += 1) {
      starts[k] = positions[starts[k] as number] as number
      pages[k] = directory[places[k] as number] as Page
    }
    for (let k = 0; k < BATCH; k += 1) fetched[k] = (pages[k] as Page).bytes.length
    for (let k = 0; k < BATCH; k += 1)
      fetched[k] = (pages[k] as Page).bytes[starts[k] as number] as number
  }
  let next = 0
  return () => {
    if (next === 0) fill()
    // Later commands depend on how many numbers were drawn, so only those of this draw count.
    prng.seed((states[next] as number) | 0)
    const page = pages[next] as Page
    page.visit(starts[next] as number, visit)
    next = (next + 1) % BATCH
  }
}

/** The positions of all members. By place: where those of its page begin, their number, and its unused bits. */
function indexOf(directory: readonly Page[], bits: number, size: number) {
  const positions = new Uint32Array(size)
  const firsts = new Uint32Array(directory.length)
  const counts = new Uint32Array(directory.length)
  const widths = new Uint8Array(directory.length)
  for (let place = 0, known = 0; place < directory.length;) {
    const page = directory[place] as Page
    const width = bits - page.depth
    for (const end = place + (1 << width); place < end; place += 1) {
      firsts[place] = known
      counts[place] = page.count
      widths[place] = width
    }
    for (let at = 0; at < page.used; at = page.endOf(at), known += 1) positions[known] = at
  }
  return { positions, firsts, counts, widths }
}
