// Finds the group of a stream with the lowest last delivered ID: a binary heap.
//
// Groups do not report when they advance. The heap has the ID that a group had when it was added, and
// corrects it when the group is at the top. Only a group that is set back must be added again.

import { compareIds, type StreamId } from '../stream-id.ts'

/** The heap is rebuilt when it has more than two places per group and this many more. */
const SURPLUS_MAX = 64

export type Advancing = {
  readonly lastId: StreamId
  /** 0: the group was deleted. */
  readonly number: number
}

type Place = { readonly group: Advancing; readonly id: StreamId }

export class SlowestGroupHeap {
  #heap: Place[] = []

  /** The lowest last delivered ID; null: there are no groups. */
  lowest(): StreamId | null {
    const heap = this.#heap
    for (let top = heap[0]; top !== undefined; top = heap[0]) {
      const { group, id } = top
      if (group.number !== 0 && compareIds(group.lastId, id) <= 0) return group.lastId
      if (group.number !== 0) {
        this.#sink({ group, id: group.lastId })
      } else {
        const last = heap.pop() as Place
        if (heap.length > 0) this.#sink(last)
      }
    }
    return null
  }

  /** Replaces the top by `next`, and restores the heap order. */
  #sink(next: Place): void {
    const heap = this.#heap
    let at = 0
    for (;;) {
      const left = 2 * at + 1
      const right = left + 1
      let child = left
      if (right < heap.length && isBefore(heap[right] as Place, heap[left] as Place)) child = right
      if (child >= heap.length || !isBefore(heap[child] as Place, next)) break
      heap[at] = heap[child] as Place
      at = child
    }
    heap[at] = next
  }

  /** Adds a group that is new or was set back. @param count number of groups */
  put(group: Advancing, count: number): void {
    const heap = this.#heap
    if (heap.length > 2 * count + SURPLUS_MAX) {
      const groups = new Set(heap.map(place => place.group)).add(group)
      this.#heap = []
      for (const each of groups) if (each.number !== 0) this.put(each, groups.size)
      return
    }
    const place = { group, id: group.lastId }
    let at = heap.length
    while (at > 0) {
      const parent = (at - 1) >> 1
      if (!isBefore(place, heap[parent] as Place)) break
      heap[at] = heap[parent] as Place
      at = parent
    }
    heap[at] = place
  }
}

function isBefore(a: Place, b: Place): boolean {
  return compareIds(a.id, b.id) < 0
}
