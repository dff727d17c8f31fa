// A managed group that works on the streams of a comparison with Redis. The plain groups must not notice it.
//
// Redis has the group too, but there it is plain and never reads. So XINFO counts the same groups.

import { Wait } from '../../../src/base/wait.ts'
import { Prng } from '../../sim/prng.ts'
import { deliveredOf } from '../../support/delivery/answers.ts'
import { Leader } from '../../support/delivery/leader.ts'
import { toWire, type Wire } from './wire.ts'

type ArgvBuilder = readonly string[]

const NEIGHBOUR = 'managed'
const SETTINGS = [
  'LEASE 20 MAXDELIVERIES 2 BACKOFF 0 0',
  'LEASE 30 ORDERBY f BACKOFF 5 20 HISTORY 4',
  'FILTER f [12] MAXINFLIGHT 2 CONSUMERTTL 10',
]

/** The commands, and after each that may make a group the one that makes its neighbour. */
export function withNeighbours(commands: readonly ArgvBuilder[]): ArgvBuilder[] {
  return commands.flatMap(args =>
    args[1] === 'CREATE' ? [args, ['XGROUP', 'CREATE', args[2] ?? '', NEIGHBOUR, '0']] : [args],
  )
}

/** A reply without what XINFO says about the neighbour. */
export function withoutNeighbour(wire: Wire): Wire {
  if (!('items' in wire)) return wire
  const isNeighbour = (item: Wire) =>
    'items' in item && item.items.some(word => 'text' in word && word.text === NEIGHBOUR)
  return { ...wire, items: wire.items.filter(item => !isNeighbour(item)).map(withoutNeighbour) }
}

export class ManagedNeighbours {
  /** In all runs. */
  deadLetters = 0

  /** The replies of a new machine, on which the neighbours work after each command. */
  replies(commands: readonly ArgvBuilder[]): Wire[] {
    const leader = new Leader()
    const random = new Prng(String(commands))
    const settings = random.pick(SETTINGS)
    const replies = commands.map(args => {
      const outcome = leader.outcome(args.map(word => `"${word}"`).join(' '))
      if (outcome instanceof Wait) throw new Error('no command of these waits')
      const wire = toWire(outcome, 2)
      if (args[3] === NEIGHBOUR) leader.run(`XGROUP CFGSET ${args[2]} ${NEIGHBOUR} ${settings}`)
      this.#work(leader, random)
      return wire
    })
    this.deadLetters += Number(leader.run(`XLEN {s}:dead:${NEIGHBOUR}`))
    return replies
  }

  #work(leader: Leader, random: Prng): void {
    const key = random.pick(['s', 't'])
    leader.passUntil(leader.now + random.below(10))
    const answer = leader.run(`XREADGROUP GROUP ${NEIGHBOUR} worker COUNT 2 STREAMS ${key} >`)
    // The group may be missing.
    if (typeof answer === 'string') return
    for (const { id } of deliveredOf(answer)) {
      const mode = random.pick(['ack', 'forget', 'FAIL', 'SILENT', 'FATAL'])
      if (mode === 'ack') leader.run(`XACK ${key} ${NEIGHBOUR} ${id}`)
      else if (mode !== 'forget') leader.run(`XNACK ${key} ${NEIGHBOUR} ${mode} IDS 1 ${id}`)
    }
  }
}
