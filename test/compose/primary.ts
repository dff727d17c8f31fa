// Finds the primary of a slot in the Compose cluster.

import { askAt, listOf } from '../chaos/connection.ts'

/** @returns the node's number, from 1 on */
export async function primaryOf(slot: number): Promise<number> {
  const range = listOf(await askAt(7001, ['CLUSTER', 'SLOTS']))
    .map(listOf)
    .find(([first, last]) => Number(first) <= slot && slot <= Number(last))
  return Number(listOf(range?.[2])[1]) - 7000
}
