// `redis-benchmark` as the load, and a bare `redis-server` as what it is compared with.

import { connect } from 'node:net'
import { freePort } from '../test/support/ports.ts'
import { isInstalled, run, Service } from './processes.ts'

/** redis-benchmark replaces this word with a random number. */
export const RANDOM = '__rand_int__'
const RANDOM_NUMBERS = 1_000_000

const START_SECONDS = 10

export const hasRedis = (): boolean => isInstalled('redis-server') && isInstalled('redis-benchmark')

export class RedisServer {
  readonly #service: Service
  readonly port: number

  private constructor(service: Service, port: number) {
    this.#service = service
    this.port = port
  }

  /** Nothing on disk, which is the fastest it can be, unless `more` options say otherwise. */
  static async start(more: readonly string[] = []): Promise<RedisServer> {
    const port = await freePort()
    const args = ['--port', String(port), '--bind', '127.0.0.1', '--save', '', '--appendonly', 'no']
    const service = new Service('redis-server', 'redis-server', [...args, ...more])
    await service.until(() => ask(port, ['PING']).then(isPong, () => false), START_SECONDS)
    return new RedisServer(service, port)
  }

  get pid(): number {
    return this.#service.pid
  }

  untilInfoHas(text: string, seconds: number): Promise<void> {
    return this.untilSays(['INFO', 'replication'], text, seconds)
  }

  untilSays(args: readonly string[], text: string, seconds: number): Promise<void> {
    const has = async () => (await ask(this.port, args)).includes(text)
    return this.#service.until(has, seconds)
  }

  async stop(): Promise<void> {
    process.kill(this.pid, 'SIGCONT')
    await this.#service.stop()
  }
}

const isPong = (answer: string): boolean => answer.startsWith('+PONG')

export type RedisLoad = {
  readonly port: number
  readonly command: readonly string[]
  readonly clients: number
  readonly pipeline: number
  readonly count: number
  /** How many different numbers replace RANDOM. */
  readonly numbers?: number | undefined
}

/** XADD of one field, as all benchmarks write entries. */
export const xadd = (key: string, valueBytes: number): string[] => [
  ...['XADD', key, '*', 'item'],
  'x'.repeat(valueBytes),
]

/** One command again and again, by redis-benchmark. */
export async function redisBenchmark(
  load: RedisLoad,
): Promise<{ perSecond: number; p50Ms: number }> {
  const { port, command, clients, pipeline, count, numbers = RANDOM_NUMBERS } = load
  const flags = ['-h', '127.0.0.1', '-p', port, '-c', clients, '-P', pipeline, '-n', count, '--csv']
  if (command.some(word => word.includes(RANDOM))) flags.push('-r', numbers)
  const out = await run('redis-benchmark', [...flags.map(String), ...command])
  const lines = out.trim().split('\n')
  const cells = (lines.at(-1) ?? '').split('","').map(cell => cell.replaceAll('"', ''))
  const heads = (lines.at(-2) ?? '').split('","').map(cell => cell.replaceAll('"', ''))
  const cell = (name: string): number => Number(cells[heads.indexOf(name)])
  if (!(cell('rps') > 0)) throw new Error(`redis-benchmark says: ${out}`)
  return { perSecond: cell('rps'), p50Ms: cell('p50_latency_ms') }
}

/** Sends one command; resolves with the first bytes of its reply. */
export function ask(port: number, args: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect(port, '127.0.0.1')
    socket.once('error', reject)
    socket.once('data', bytes => {
      socket.destroy()
      resolve(bytes.toString('latin1'))
    })
    const bulks = args.map(word => `$${Buffer.byteLength(word)}\r\n${word}\r\n`)
    socket.write(`*${args.length}\r\n${bulks.join('')}`)
  })
}
