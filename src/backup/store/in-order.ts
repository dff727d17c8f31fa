// Overlaps the waits for a store.

/** The results of `fetch` in the order of `items`. At most `width` are under way, or wait to be taken. */
export async function* inOrder<T, R>(
  items: Iterable<T>,
  width: number,
  fetch: (item: T) => Promise<R>,
): AsyncGenerator<R> {
  const open: Promise<R>[] = []
  for (const item of items) {
    const result = fetch(item)
    // It is reported in its turn, or not at all if an earlier one has failed.
    result.catch(() => {})
    if (open.push(result) >= width) yield await (open.shift() as Promise<R>)
  }
  for (let result = open.shift(); result !== undefined; result = open.shift()) yield await result
}

/** Counts up or down. Both ends are included. */
export function* numbers(from: number, to: number, step: 1 | -1 = 1): Generator<number> {
  for (let number = from; (to - number) * step >= 0; number += step) yield number
}
