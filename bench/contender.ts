// What is measured beside another: a server, or three of them, and the load on it.
//
// One has the machine while the others hold still, and rounds alternate, so that
// what slows the machine down for a while slows them all.

import { NODES } from './cluster.ts'
import { cpuSeconds, pause } from './processes.ts'
import { medianOf } from './statistics.ts'

export type Contender = {
  readonly name: string
  /** Processes whose CPU time is counted, by the name that it is printed under. */
  processes(): readonly { readonly name: string; readonly pid: number }[]
  /** Before each round, once it is released. */
  prepare?(seconds: number): Promise<void>
  /** Loads it for about so long. */
  drive(seconds: number): Promise<Driven>
  /** After each round, outside of its time. It throws if the round has stored something else than it counted. */
  finish?(driven: Driven): Promise<void>
  /** It needs no warm-up. */
  readonly isWarm?: boolean
  /** It works on what the contender before it has left, so it always runs right after that one. */
  readonly followsPrevious?: boolean
  /** Stops the processes where they are, and lets them go on. */
  hold(): void
  release(): void
}

export type Driven = {
  readonly commands: number
  readonly seconds: number
  readonly p50Ms?: number
}

export type Round = {
  readonly perSecond: number
  readonly p50Ms: number
  /** CPU microseconds a command, by process. */
  readonly cpu: Readonly<Record<string, number>>
}

export type Plan = {
  readonly rounds: number
  readonly seconds: number
  readonly warmUpSeconds: number
}

const SETTLE_MS = 300
const ATTEMPTS = 3

/** Rounds of each contender, in the order of `contenders`. */
export async function compete(contenders: readonly Contender[], plan: Plan): Promise<Round[][]> {
  const rounds: Round[][] = contenders.map(() => [])
  for (const contender of contenders) contender.hold()
  try {
    for (let i = -1; i < plan.rounds; i += 1) {
      for (const [k, contender] of inOrderOf(i, chainsOf(contenders)).flat()) {
        if (i < 0 && contender.isWarm) continue
        const round = await turn(contender, i < 0 ? plan.warmUpSeconds : plan.seconds)
        if (i >= 0) rounds[k]?.push(round)
      }
    }
  } finally {
    for (const contender of contenders) contender.release()
  }
  return rounds
}

/** The contenders with their indexes, in groups whose order is fixed. */
function chainsOf(contenders: readonly Contender[]): [number, Contender][][] {
  const chains: [number, Contender][][] = []
  for (const [k, contender] of contenders.entries()) {
    if (contender.followsPrevious) chains.at(-1)?.push([k, contender])
    else chains.push([[k, contender]])
  }
  return chains
}

/** Every second round is run backwards, or a machine that speeds up would always favour the last side. */
export function inOrderOf<T>(round: number, sides: Iterable<T>): T[] {
  return round % 2 === 0 ? [...sides] : [...sides].reverse()
}

async function turn(contender: Contender, seconds: number): Promise<Round> {
  contender.release()
  for (let attempt = 1; ; attempt += 1) {
    try {
      await pause(SETTLE_MS)
      await contender.prepare?.(seconds)
      const round = await measure(contender, seconds)
      contender.hold()
      return round
    } catch (error) {
      // A load ends when a leader moves: the round begins again.
      if (attempt === ATTEMPTS || !/MOVED|READONLY/.test((error as Error).message)) throw error
    }
  }
}

async function measure(contender: Contender, seconds: number): Promise<Round> {
  const processes = [...contender.processes(), { name: 'driver', pid: process.pid }]
  const before = processes.map(({ pid }) => cpuSeconds(pid))
  const driven = await contender.drive(seconds)
  if (driven.commands === 0) throw new Error(`${contender.name} answered nothing in a round`)
  const cpu: Record<string, number> = {}
  for (const [i, { name, pid }] of processes.entries()) {
    const us = ((cpuSeconds(pid) - (before[i] ?? 0)) * 1e6) / driven.commands
    // Several of one name: the mean of them.
    const alike = processes.filter(other => other.name === name).length
    cpu[name] = (cpu[name] ?? 0) + us / alike
  }
  await contender.finish?.(driven)
  return { perSecond: driven.commands / driven.seconds, p50Ms: driven.p50Ms ?? Number.NaN, cpu }
}

/** Repeats `call` with so many in flight, until the time is over or `count` have begun. */
export async function keepInFlight(
  inFlight: number,
  seconds: number,
  call: () => Promise<unknown>,
  count = Number.POSITIVE_INFINITY,
): Promise<Driven> {
  const since = performance.now()
  const until = since + seconds * 1_000
  let commands = 0
  const repeat = async (): Promise<void> => {
    while (commands < count && performance.now() < until) {
      commands += 1
      await call()
    }
  }
  await Promise.all(Array.from({ length: inFlight }, repeat))
  return { commands, seconds: (performance.now() - since) / 1_000 }
}

export function expectCount(what: string, found: number, expected: number): void {
  if (found !== expected) throw new Error(`there are ${found} ${what}, and not ${expected}`)
}

export function cpuOf(rounds: readonly Round[], prefix = ''): Record<string, number> {
  const names = Object.keys(rounds[0]?.cpu ?? {})
  return Object.fromEntries(
    names.map(name => [
      prefix + name,
      medianOf(rounds.map(round => round.cpu[name] ?? Number.NaN)),
    ]),
  )
}

/** CPU microseconds of a leader and its followers together, for one command. */
export function cpuOfNodes({ cpu }: Round): number {
  return (cpu['leader'] ?? Number.NaN) + (NODES - 1) * (cpu['follower'] ?? Number.NaN)
}

export const perSecond = (rounds: readonly Round[]): number[] =>
  rounds.map(round => round.perSecond)
