// Draws a job with its steps, sleeps, signals and children, down to its grandchildren.

import type { Prng } from '../../prng.ts'
import { DAY_MS } from '../history.ts'
import type { Flow, FlowHistory, Item } from './history.ts'

/** Jobs without a parent are in the first two. The last has only jobs without children, so it may be deleted. */
export const QUEUES = ['f', 'g', 'h'] as const
export const LONGEST_MS = 2 * DAY_MS
const DEPTH_MAX = 2

/** What the jobs of one seed are like. */
export type Style = {
  readonly kinds: readonly Item['kind'][]
  readonly tenants: readonly string[]
  /** The shares of the jobs that are poison or delayed, and of the waits with a timeout. */
  readonly poisoned: number
  readonly delayed: number
  readonly timed: number
  readonly delaysMs: readonly number[]
}

/** Such a job mostly has children soon, and only their letters wake it. */
export const PLAIN_PARENT: Partial<Style> = {
  kinds: ['step', 'children', 'children'],
  poisoned: 0,
  delayed: 0,
  timed: 0,
}

export function drawStyle(prng: Prng): Style {
  return {
    kinds: prng.pick<Style['kinds']>([
      ['step', 'step', 'sleep', 'signal', 'children'],
      ['step', 'sleep', 'signal', 'children', 'children'],
      ['step', 'children', 'children'],
      ['step', 'signal', 'children'],
    ]),
    tenants: prng.pick([[''], [''], ['a'], ['a', 'a', 'b', '']]),
    poisoned: prng.pick([0, 0.1, 0.3]),
    delayed: prng.pick([0, 0.15, 0.3]),
    timed: prng.pick([0, 0.2, 0.5]),
    delaysMs: [100, 600, 3_600_000, LONGEST_MS],
  }
}

export function drawFlow(
  history: FlowHistory,
  prng: Prng,
  style: Style,
  parent: Flow['parent'] = null,
): Flow {
  const name = parent
    ? `${parent.flow.name}.${parent.item.name}${parent.index}`
    : `j${history.nextSerial()}`
  const depth = name.split('.').length - 1
  const queue = parent?.item.queue ?? prng.pick(['f', 'f', 'g'])
  const stageCount = prng.pick(
    [
      [1, 2, 3],
      [0, 0, 1, 1, 2],
      [0, 0, 1],
    ][depth] as number[],
  )
  // A job that waits for children keeps its order, so no child shares one with such a job.
  const orders = parent === null ? ['', '', 'first'] : stageCount === 0 ? ['', 'leaf'] : ['']
  const flow: Flow = {
    ...{ name, queue, parent, stages: [], ids: new Map(), runs: [], acts: [] },
    tenant: parent?.flow.tenant ?? prng.pick(style.tenants),
    order: prng.pick(orders),
    delayMs: prng.chance(style.delayed / (parent ? 1 : 2)) ? prng.pick(style.delaysMs) : 0,
    poisonStage: prng.chance(style.poisoned) ? prng.between(0, stageCount) : -1,
    poisonLeft: prng.pick([1, 2, Infinity]),
  }
  history.flows.set(name, flow)
  const isLeaf = depth === DEPTH_MAX || queue === 'h'
  const drawItem = (): Item => {
    const kind = prng.pick(style.kinds.filter(each => each !== 'children' || !isLeaf))
    const item: Item = {
      kind,
      name: String.fromCharCode(97 + flow.stages.flat().length),
      ms: drawMs(prng, style, kind),
      ...{ queue: prng.pick(QUEUES), catches: prng.chance(0.3), children: [], asks: [] },
    }
    const count = kind === 'children' ? prng.pick(depth === 0 ? [0, 1, 2, 3, 4] : [1, 2]) : 0
    for (let index = 0; index < count; index += 1)
      item.children.push(drawFlow(history, prng, style, { flow, item, index }))
    return item
  }
  while (flow.stages.length < stageCount) {
    const stage: Item[] = []
    flow.stages.push(stage)
    for (let left = prng.pick([1, 1, 1, 2, 3]); left > 0; left -= 1) stage.push(drawItem())
  }
  return flow
}

function drawMs(prng: Prng, { timed }: Style, kind: Item['kind']): number | undefined {
  if (kind === 'step') return prng.pick([0, 0, 5, 60])
  if (kind === 'sleep') return prng.pick([0, 1, 40, 40, 300, 3_600_000, LONGEST_MS])
  return prng.chance(timed) ? prng.pick([0, 30, 400, 3_600_000]) : undefined
}
