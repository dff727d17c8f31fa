// What the machine costs: ns a command, bytes an entry, and the longest slice of a snapshot.
//
//   node --expose-gc bench/machine.ts [entries]
//
// Batches of 256 commands with values of 128 bytes, as a follower applies them, for which nobody waits.

import { Argv } from '../src/base/argv.ts'
import { Machine } from '../src/machine/machine.ts'
import { ProposalBatch } from '../src/replica/batch.ts'

const BATCH = 256
const VALUE_BYTES = 128
const ROUNDS = 100
const WARM_ROUNDS = 50
const ROUND_ENTRIES = 8
const NOW = 1_700_000_000_000
const SLICE_BYTES = 256 * 1024

declare const gc: (() => void) | undefined

const value = Buffer.alloc(VALUE_BYTES, 'x')
const xadd = (key: string): Argv => Argv.of('XADD', key, '*', 'field', value)
const nobody = { closed: false, answer: () => undefined, fail: () => undefined }
const batch = new ProposalBatch<unknown>()

/** @param firstSequence of the producer that sends the commands; null: they have none */
function payload(
  now: number,
  commands: readonly Argv[],
  firstSequence: number | null = null,
): Buffer {
  for (const [i, argv] of commands.entries()) {
    const producer =
      firstSequence === null ? null : { id: 'producer', epoch: 1, sequence: firstSequence + i }
    batch.add(nobody, 0, argv, producer)
  }
  return batch.seal(now).payload
}

function say(line: string): void {
  process.stdout.write(`${line}\n`)
}

/** A batch of these commands, in turn. */
function turns(count: number, command: (i: number) => Argv): Argv[] {
  const commands = Array.from({ length: count }, (_, i) => command(i))
  return Array.from({ length: BATCH }, (_, i) => commands[i % count] as Argv)
}

/**
 * Prints the ns of CPU a command: quick is the lowest twentieth of short rounds, when nobody else had the core and no
 * garbage was collected; steady is the mean of all.
 */
function applied(
  name: string,
  commands: readonly Argv[] | ((index: number) => readonly Argv[]),
  isProducer = false,
): void {
  const machine = new Machine()
  const rounds: number[] = []
  let index = 0
  for (let round = 0; round < WARM_ROUNDS + ROUNDS; round += 1) {
    // Few milliseconds for many batches, as under load.
    const entries = Array.from({ length: ROUND_ENTRIES }, (_, i) => {
      const these = typeof commands === 'function' ? commands(index + i) : commands
      return payload(NOW + round, these, isProducer ? (index + i) * BATCH : null)
    })
    const from = process.cpuUsage()
    for (const bytes of entries) {
      index += 1
      machine.apply(bytes, index, null)
    }
    machine.blocking.takeReadyKeys()
    const { user, system } = process.cpuUsage(from)
    if (round >= WARM_ROUNDS) rounds.push(((user + system) * 1000) / (ROUND_ENTRIES * BATCH))
  }
  rounds.sort((a, b) => a - b)
  const quick = rounds[Math.floor(ROUNDS / 20)] ?? 0
  const steady = rounds.reduce((sum, ns) => sum + ns, 0) / ROUNDS
  say(`${name}: ${quick.toFixed(0)} ns of CPU a command when quick, ${steady.toFixed(0)} steady`)
}

function memory(entries: number): Machine {
  if (typeof gc === 'function') gc()
  const before = process.memoryUsage.rss()
  const machine = new Machine()
  const one = turns(1, () => xadd('stream'))
  for (let index = 1; index <= entries / BATCH; index += 1)
    machine.apply(payload(NOW + index, one), index, null)
  const busy = process.memoryUsage.rss()
  if (typeof gc === 'function') gc()
  const after = process.memoryUsage.rss()
  const mib = (bytes: number) => (bytes / 2 ** 20).toFixed(1)
  say(
    `${entries} entries: ${mib(after - before)} MiB resident (${mib(busy - before)} before a collection)`,
  )
  return machine
}

function snapshot(machine: Machine): void {
  const reader = machine.snapshot()
  const copy = new Machine()
  const writer = copy.restore()
  let bytes = 0
  let longestRead = 0
  let longestWrite = 0
  for (;;) {
    const from = process.hrtime.bigint()
    const chunk = reader.next(SLICE_BYTES)
    const middle = process.hrtime.bigint()
    longestRead = Math.max(longestRead, Number(middle - from))
    if (chunk === null) break
    bytes += chunk.length
    writer.write(chunk)
    longestWrite = Math.max(longestWrite, Number(process.hrtime.bigint() - middle))
  }
  writer.finish()
  const ms = (ns: number) => (ns / 1e6).toFixed(2)
  say(
    `snapshot: ${(bytes / 2 ** 20).toFixed(1)} MiB, longest slice ${ms(longestRead)} ms to read, ${ms(longestWrite)} ms to restore`,
  )
}

const entries = Number(process.argv[2] ?? 1_000_000)
const machine = memory(entries)
snapshot(machine)
applied(
  'XADD',
  turns(1, () => xadd('stream')),
)
applied(
  'XADD to 128 keys',
  turns(128, i => xadd(`stream:{${i * 4}}`)),
)
applied(
  'XADD of a producer',
  turns(1, () => xadd('stream')),
  true,
)
applied(
  'SET',
  turns(1, () => Argv.of('SET', 'key', value)),
)
applied(
  'LPUSH, and one DEL',
  turns(BATCH, i => (i === 0 ? Argv.of('DEL', 'list') : Argv.of('LPUSH', 'list', value))),
)
applied(
  'LPUSH and RPOP in turn',
  turns(2, i => (i === 0 ? Argv.of('LPUSH', 'queue', value) : Argv.of('RPOP', 'queue'))),
)
applied('XADD, XREADGROUP and XACK in turn', index =>
  turns(BATCH, i => {
    const id = `${index + 1}-${Math.ceil(i / 3)}`
    if (i === 0) return Argv.of('XGROUP', 'CREATE', 'work', 'group', '0', 'MKSTREAM')
    if (i % 3 === 1) return Argv.of('XADD', 'work', 'MAXLEN', '~', '1000', id, 'field', value)
    if (i % 3 === 2) return Argv.of('XREADGROUP', 'GROUP', 'group', 'me', 'STREAMS', 'work', '>')
    return Argv.of('XACK', 'work', 'group', id)
  }),
)
applied('ZADD and ZPOPMIN in turn, at 2,560 members', index =>
  Array.from({ length: BATCH }, (_, i) => {
    const job = index * BATCH + i
    const adds = index < 10 || i % 2 === 0
    return adds ? Argv.of('ZADD', 'due', `${NOW + job}`, `${job}`) : Argv.of('ZPOPMIN', 'due')
  }),
)
