// The faults of the soak. To add one, add an entry. Each leaves a majority, and repairs what it broke.

import { existsSync } from 'node:fs'
import { open, readFile } from 'node:fs/promises'
import type { Prng } from '../../sim/prng.ts'
import type { LocalNode } from '../cluster.ts'
import { extentNames, extentPath } from '../long-stream.ts'
import type { LoopDisk } from '../loop-disk.ts'
import { MiB, SICK_NODE, type Stage } from './stage.ts'

export type Strike = {
  readonly stage: Stage
  readonly node: LocalNode
  readonly random: Prng
  /** Waits for the time of the fault, and then until all writers have gone on in spite of it. */
  readonly hold: () => Promise<void>
}

export type Fault = {
  /** The nodes that it may strike. */
  readonly nodes: readonly number[]
  readonly needsLoopDisk?: true
  run(strike: Strike): Promise<void>
}

const ANY = [1, 2, 3]
/** n1 runs from start to end, because a restart would hide a leak. */
const MORTAL = [2, 3]

function restart(end: (node: LocalNode) => Promise<unknown>): Fault {
  return {
    nodes: MORTAL,
    async run({ stage, node, hold }) {
      await end(node)
      stage.cluster.switchboard.refuse(node.number)
      await hold()
      node.start()
      stage.cluster.switchboard.admit(node.number)
    },
  }
}

export function delayedDisk(delayMs: (random: Prng) => number): Fault {
  return {
    nodes: ANY,
    async run({ stage, node, random, hold }) {
      const ms = delayMs(random)
      if (ms < Infinity) stage.note(`  each write takes ${ms} ms`)
      stage.delayDisk(node.number, ms)
      await hold()
      stage.delayDisk(node.number, 0)
    },
  }
}

function onLoopDisk(run: (disk: LoopDisk, strike: Strike) => Promise<void>): Fault {
  return {
    nodes: [SICK_NODE],
    needsLoopDisk: true,
    run: strike => run(strike.stage.disk as LoopDisk, strike),
  }
}

/** Flips a bit in some extents that another node has too. @returns a wait until each is repaired or deleted */
async function damageExtents({ stage, node, random }: Strike): Promise<() => Promise<void>> {
  const others = stage.cluster.nodes.filter(other => other !== node)
  const shared = extentNames(node).filter(name =>
    others.some(other => existsSync(extentPath(other, name))),
  )
  const sound = new Map<string, Buffer>()
  for (const name of random.shuffle(shared).slice(0, 4)) {
    // The node may have deleted it just now.
    await using file = await open(extentPath(node, name), 'r+').catch(() => null)
    const bytes = await file?.readFile()
    if (!file || !bytes?.length) continue
    // The header has the length, without the zeros that fill the last page.
    const at = random.below(Math.min(bytes.length, bytes.readUInt32LE(8)))
    await file.write(Buffer.of(bytes.readUInt8(at) ^ 4), 0, 1, at)
    stage.note(`  byte ${at} of ${name} on n${node.number}`)
    sound.set(extentPath(node, name), bytes)
  }
  return async () => {
    for (const [path, bytes] of sound) {
      const isSound = async () => (await readFile(path).catch(() => bytes)).equals(bytes)
      await stage.until(isSound, `${path} is repaired`)
    }
  }
}

async function cutOff({ stage, hold }: Strike, node: LocalNode): Promise<void> {
  stage.cluster.switchboard.cutOff(node.number)
  await hold()
  stage.cluster.switchboard.heal()
}

export const FAULTS = {
  kill: restart(node => node.kill()),
  stop: restart(node => node.terminate()),
  pause: {
    nodes: ANY,
    async run({ node, hold }) {
      node.signal('SIGSTOP')
      await hold()
      node.signal('SIGCONT')
    },
  },
  cut: { nodes: ANY, run: strike => cutOff(strike, strike.node) },
  'slow-disk': delayedDisk(random => random.logBetween(50, 2_500)),
  'hung-disk': delayedDisk(() => Infinity),
  'frozen-disk': onLoopDisk(async (disk, { hold }) => {
    await disk.freeze()
    await hold()
    await disk.thaw()
  }),
  'full-disk': onLoopDisk(async (disk, { stage, random, hold }) => {
    const left = random.pick([0, 10 * MiB])
    stage.note(`  ${left} bytes are free`)
    await disk.fill(left)
    await hold()
    await disk.empty()
  }),
  'damaged-extent': {
    nodes: ANY,
    async run(strike) {
      const awaitRepair = await damageExtents(strike)
      await strike.hold()
      await awaitRepair()
    },
  },
  /** The other two nodes are cut off in turn, so the first must catch up from the damaged one. */
  'damage-and-cuts': {
    nodes: ANY,
    async run(strike) {
      const { stage, node, random, hold } = strike
      const { nodes, switchboard } = stage.cluster
      const [first, second] = random.shuffle(nodes.filter(other => other !== node)) as [
        LocalNode,
        LocalNode,
      ]
      stage.note(`  n${first.number} is cut off`)
      switchboard.cutOff(first.number)
      await hold()
      const awaitRepair = await damageExtents(strike)
      stage.note(`  n${second.number} is cut off instead`)
      switchboard.heal()
      await cutOff(strike, second)
      await awaitRepair()
    },
  },
} satisfies Record<string, Fault>

export type FaultName = keyof typeof FAULTS
