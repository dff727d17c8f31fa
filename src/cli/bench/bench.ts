// `slotcast bench`: the flags of the load generator, and its output.

import type { Histogram } from 'node:perf_hooks'
import { type Command, InvalidArgumentError, Option } from 'commander'
import { textOfFlag } from '../../config/command-line.ts'
import { isAmbiguousNumber, readDuration, readInteger, readSize } from '../../config/quantities.ts'
import { type AccessFlags, accessOf, addAccessFlags, withEachReading } from '../access-flags.ts'
import { flagValue, withChoices } from '../flag-values.ts'
import type { LoadOptions, LoadResult } from './load.ts'

type BenchFlags = AccessFlags & {
  address?: string
  resp?: boolean
  mix: 'xadd' | 'group'
  clients: number
  pipeline?: number
  frame?: number
  valueSize: number
  keys: number
  keyPrefix: string
  warmup: number
  duration: number
  count: number
  rate: number
  json?: boolean
}

const GRPC_DEFAULT = { address: '127.0.0.1:7101', pipeline: 256, frame: 64 }
const RESP_DEFAULT = { address: '127.0.0.1:7001', pipeline: 16, frame: 16 }
/** Timeout for finding out the protocol of the port. */
const PROBE_MS = 1_000
const PERCENTILES = [50, 90, 99, 99.9] as const

function numberFrom(
  least: number,
  read: (text: string) => number | Error = readInteger,
): (text: string) => number {
  return text => {
    // Plain numbers may also be written as 1e6 or 0.5.
    const isPlain =
      !Number.isNaN(Number(text)) && (read === readSeconds || !isAmbiguousNumber(text))
    const value = isPlain ? Number(text) : flagValue(read(text))
    if (value < least) throw new InvalidArgumentError(`It must be at least ${least}.`)
    return value
  }
}

function readSeconds(text: string): number | Error {
  const ms = readDuration(text, 'ms', 's')
  return ms instanceof Error ? ms : ms / 1000
}

export function addBenchCommand(program: Command): void {
  const one = numberFrom(1)
  addAccessFlags(program.command('bench'))
    .description('benchmark a running cluster and print throughput and latencies')
    .option('--address <host:port>', 'any node: its gRPC address, with --resp its RESP address')
    .option('--resp', 'speak RESP instead of a gRPC Session')
    .addOption(
      withChoices(
        new Option('--mix <name>', 'group runs XADD, XREADGROUP and XACK for each entry'),
        ['xadd', 'group'],
      ).default('xadd'),
    )
    .option('--clients <n>', 'clients, each with a connection to each node', one, 4)
    .option('--pipeline <n>', 'commands in flight per client (256; RESP: 16)', one)
    .option(
      '--frame <n>',
      'commands per frame or write (64; RESP: 16); 0: as answers come',
      numberFrom(0),
    )
    .option(
      '--value-size <size>',
      'size of the one field, such as 1kb',
      numberFrom(0, readSize),
      128,
    )
    .option('--keys <n>', 'streams, used in turn', one, 3)
    .option('--key-prefix <text>', 'prefix of the stream names', 'bench')
    .option(
      '--warmup <time>',
      'time that is not measured, in seconds or with a unit',
      numberFrom(0, readSeconds),
      1,
    )
    .option(
      '--duration <time>',
      'time that is measured, in seconds or with a unit',
      numberFrom(0.1, readSeconds),
      10,
    )
    .option('--count <n>', 'end early after this many commands', one, Infinity)
    .option('--rate <n>', 'commands started per second; 0: as answers come', numberFrom(0), 0)
    .option('--json', 'print JSON')
    .action(runBench)
}

async function runBench(flags: BenchFlags): Promise<void> {
  const { runLoad } = await import('./load.ts')
  const { OperationalError } = await import('../../base/errors.ts')
  const options = await optionsOf(flags)
  await reach(options.address, flags.resp === true, options.access?.tls !== undefined)
  const progress =
    flags.json !== true && process.stderr.isTTY
      ? (commands: number) => process.stderr.write(`\r${formatCount(commands)} commands/s   `)
      : null
  let result: LoadResult
  try {
    result = await withEachReading(options.access ?? {}, access =>
      runLoad({ ...options, access }, progress),
    )
  } catch (error) {
    throw new OperationalError('PEER', (error as Error).message, error)
  }
  if (progress !== null) process.stderr.write('\r')
  const text =
    flags.json === true ? JSON.stringify(asJson(options, result), null, 2) : print(options, result)
  process.stdout.write(`${text}\n`)
  if (result.commands === 0) process.exitCode = 1
}

/** Rejects with one line when `address` is invalid or uses another protocol. */
async function reach(address: string, isResp: boolean, hasTls: boolean): Promise<void> {
  const { OperationalError } = await import('../../base/errors.ts')
  const { parseAddress } = await import('../../config/values.ts')
  const { probePort } = await import('../../client/routes/port-probe.ts')
  const parsed = parseAddress(address)
  if (parsed instanceof Error) throw new OperationalError('CONFIG', `--address ${parsed.message}`)
  // The error of a TLS connection says what is wrong.
  if (hasTls) return
  const { speaks, text } = await probePort(address, PROBE_MS, isResp ? 'RESP' : 'gRPC')
  if (speaks === (isResp ? 'resp' : 'grpc')) return
  const hints: Record<string, string> = { grpc: '; leave out --resp', tls: '; add --tls' }
  throw new OperationalError('PEER', `${address}: ${text}${hints[speaks] ?? ''}`)
}

async function optionsOf(flags: BenchFlags): Promise<LoadOptions> {
  const usual = flags.resp === true ? RESP_DEFAULT : GRPC_DEFAULT
  const protocol =
    flags.resp === true
      ? (await import('./resp.ts')).respProtocol
      : (await import('./grpc.ts')).sessionProtocol
  const pipeline = Math.floor(flags.pipeline ?? usual.pipeline)
  return {
    address: textOfFlag('--address', flags.address ?? usual.address),
    protocol,
    mix: flags.mix,
    clients: Math.floor(flags.clients),
    pipeline,
    frame: Math.min(Math.floor(flags.frame ?? usual.frame), pipeline),
    valueBytes: Math.floor(flags.valueSize),
    keys: Math.floor(flags.keys),
    keyPrefix: flags.keyPrefix,
    warmUpSeconds: flags.warmup,
    seconds: flags.duration,
    count: flags.count,
    rate: flags.rate,
    access: accessOf(flags),
  }
}

/** The percentiles of a histogram, in milliseconds. */
function latencyOf(histogram: Histogram): Record<string, number> {
  const inMs = (us: number): number => Math.round(us) / 1000
  return {
    mean: inMs(histogram.mean),
    ...Object.fromEntries(
      PERCENTILES.map(percent => [`p${percent}`, inMs(histogram.percentile(percent))]),
    ),
    max: inMs(histogram.max),
  }
}

function asJson(options: LoadOptions, result: LoadResult): object {
  const { protocol: _protocol, access: _secrets, ...settings } = options
  return {
    settings: { ...settings, count: Number.isFinite(options.count) ? options.count : null },
    seconds: result.seconds,
    commands: result.commands,
    commandsPerSecond: result.commands / result.seconds,
    errors: result.errors,
    redirects: result.redirects,
    errorTexts: Object.fromEntries(result.errorTexts),
    latencyMs: Object.fromEntries(
      [...result.latencies].map(([name, histogram]) => [
        name,
        { count: histogram.count, ...latencyOf(histogram) },
      ]),
    ),
  }
}

function print(options: LoadOptions, result: LoadResult): string {
  const { clients, pipeline, frame, valueBytes, keys, mix } = options
  const lines = [
    `${mix}: ${clients} clients x ${pipeline} in flight, ${frame} a frame, ${valueBytes} bytes, ${keys} keys`,
    `${formatCount(result.commands / result.seconds)} commands/s: ${formatCount(result.commands)} in ${result.seconds.toFixed(2)} s, ${result.errors} errors, ${result.redirects} redirects`,
  ]
  for (const [name, histogram] of result.latencies) {
    const facts = Object.entries(latencyOf(histogram)).map(([of, ms]) => `${of} ${ms.toFixed(3)}`)
    lines.push(
      `${name.padEnd(10)} ${formatCount(histogram.count).padStart(12)}  ms: ${facts.join('  ')}`,
    )
  }
  for (const [text, count] of result.errorTexts) lines.push(`${count} x ${text}`)
  return lines.join('\n')
}

function formatCount(value: number): string {
  return Math.round(value).toLocaleString('en')
}
