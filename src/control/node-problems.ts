// What makes this node sick, and the cure. The node announces these problems, so `ctl health` and the console show them
// at any node, and it exports them as one metric for one alert.

import type { Metrics } from '../base/metrics.ts'
import { CURES, type NodeProblem } from '../base/node-status.ts'
import type { ShardId } from '../base/types.ts'
import { shardsText } from '../topology/shards-text.ts'
import type { StopNotice } from './stop-wait.ts'

type Kind = keyof typeof CURES

export type Symptoms = {
  readonly isDiskFull: () => boolean
  readonly pausedShards: () => readonly ShardId[]
  readonly stopNotice: () => StopNotice | null
  /** The node's own warnings of the other kinds, one sentence each. */
  readonly warnings: Readonly<
    Record<Exclude<Kind, 'disk-full' | 'paused' | StopNotice['kind']>, () => readonly string[]>
  >
}

/** Problems travel with every announcement. */
const PER_KIND_MAX = 3
const TEXT_LENGTH_MAX = 500

export class NodeProblems {
  readonly #name: string
  readonly #symptoms: Symptoms

  constructor(name: string, symptoms: Symptoms, metrics: Metrics) {
    this.#name = name
    this.#symptoms = symptoms
    metrics.series({
      name: 'node_problem',
      help: '1 while this node has a problem of this kind. The labels name the node and the fix.',
      read: () => {
        const found = new Set(this.all.map(({ kind }) => kind))
        return Object.entries(CURES).map(([kind, cure]) => [
          { name, kind, cure },
          Number(found.has(kind)),
        ])
      },
    })
  }

  get all(): readonly NodeProblem[] {
    const { isDiskFull, pausedShards, stopNotice, warnings } = this.#symptoms
    const name = this.#name
    const problems: NodeProblem[] = []
    const add = (kind: Kind, text: string): void => {
      problems.push({ kind, text: text.slice(0, TEXT_LENGTH_MAX), cure: CURES[kind] })
    }
    if (isDiskFull()) add('disk-full', `the disk of ${name} is full`)
    const paused = pausedShards()
    if (paused.length > 0)
      add('paused', `${name} is paused for lack of disk space in ${shardsText(paused)}`)
    const notice = stopNotice()
    if (notice !== null) add(notice.kind, notice.text)
    for (const [kind, read] of Object.entries(warnings))
      for (const warning of read().slice(0, PER_KIND_MAX)) add(kind as Kind, `${name}: ${warning}`)
    return problems
  }
}
