// The figures of the reports, counted by the commands of Redis.

import type { GroupSummary, Queue, Totals } from '../../../../src/broker/queue-monitor/reports.ts'

/** Runs a command at the leader of `key`. Maps are flat arrays. */
export type Ask = (key: string, line: string) => unknown

type Group = Omit<GroupSummary, 'state' | 'findings' | 'deliveryRate' | 'managed'>

function fieldsOf(flat: unknown): Record<string, never> {
  const items = flat as never[]
  return Object.fromEntries(
    items.flatMap((name, i) => (i % 2 === 0 ? [[name, items[i + 1] as never]] : [])),
  )
}

const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0)
const most = (values: readonly number[], least: number): number =>
  values.reduce((a, b) => Math.max(a, b), least)

export function countGroups(ask: Ask, key: string): Group[] {
  return (ask(key, `XINFO GROUPS ${key}`) as unknown[]).map(fieldsOf).map(info => {
    const { name: group = '', lag = 0, pending = 0, consumers = 0 } = info
    const rows = ask(key, `XPENDING ${key} ${group} - + 100000`) as [
      string,
      string,
      number,
      number,
    ][]
    const idle = most(
      rows.map(row => row[2]),
      -1,
    )
    const { dead = 0 } = fieldsOf(ask(key, `XINFO SETTINGS ${key} ${group}`))
    return {
      ...{ key, group, pending, consumers },
      lag: Math.max(0, Number(lag)),
      lastDeliveredId: info['last-delivered-id'] ?? '',
      oldestPendingMs: idle < 0 ? null : idle,
      maxDeliveries: most(
        rows.map(row => Math.min(Number(row[3]), Number.MAX_SAFE_INTEGER)),
        0,
      ),
      deadLetters: dead,
    }
  })
}

export function figuresOfGroup(summary: GroupSummary): Group {
  const { state: _s, findings: _f, deliveryRate: _d, managed: _m, ...figures } = summary
  return figures
}

export function figuresOfQueue({ key, type, length, bytes, groupCount, lag, pending }: Queue) {
  return { key, type, length, bytes, groupCount, lag, pending }
}

export function figuresOfTotals({ streams, lists, groups, lag, pending, deadLetters }: Totals) {
  return { streams, lists, groups, lag, pending, deadLetters }
}

/** @param keys by name; they need not exist. No two groups may share a dead-letter stream */
export function recount(ask: Ask, keys: readonly string[]) {
  const groups: Group[] = []
  const queues = keys.flatMap(key => {
    const type = String(ask(key, `TYPE ${key}`)).replace('+', '')
    if (type !== 'stream' && type !== 'list') return []
    const own = type === 'stream' ? countGroups(ask, key) : []
    for (const group of own) groups.push(group)
    return {
      ...{ key, type, groupCount: own.length },
      length: ask(key, `${type === 'stream' ? 'XLEN' : 'LLEN'} ${key}`) as number,
      bytes: ask(key, `MEMORY USAGE ${key}`) as number,
      lag: most(
        own.map(({ lag }) => lag),
        0,
      ),
      pending: sum(own.map(({ pending }) => pending)),
    }
  })
  const streams = queues.filter(({ type }) => type === 'stream').length
  const totals = {
    streams,
    lists: queues.length - streams,
    groups: groups.length,
    lag: sum(groups.map(({ lag }) => lag)),
    pending: sum(groups.map(({ pending }) => pending)),
    deadLetters: sum(groups.map(({ deadLetters }) => deadLetters)),
  }
  return { queues, groups, totals }
}
