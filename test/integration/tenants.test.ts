// One user floods a node in every way that it can, while another works on it as usual.

import assert from 'node:assert/strict'
import { connect, type Socket } from 'node:net'
import { LocalCluster } from '../chaos/cluster.ts'
import { Connection, encode, type Plain } from '../chaos/connection.ts'
import { fullTest } from '../support/full.ts'
import { until } from '../support/until.ts'

const QUOTAS = { connections: 20, commands: 100, bytes: 1e6, memory: 2e6, waits: 3 }
const COMMANDS = 3_000
/** Commands of one write. */
const BURST = 200
const REFUSED_MS_MAX = 60_000

/** Connections that take no notice of what they are told. */
class Flood {
  readonly #port: number
  readonly #sockets: Socket[] = []
  /** What the node answered, by the first word. */
  readonly heard = new Map<string, number>()

  constructor(port: number) {
    this.#port = port
  }

  /** @param reads whether the client reads replies */
  send(args: readonly string[], times: number, reads = true): void {
    const socket = connect({ port: this.#port, host: '127.0.0.1' })
    this.#sockets.push(socket)
    const bytes = Buffer.concat(Array.from({ length: times }, () => encode(args)))
    const pump = (): void => {
      while (!socket.destroyed && socket.write(bytes));
    }
    socket.on('error', () => {})
    socket.write(encode(['AUTH', 'greedy', 'g']))
    if (times === 1) socket.write(bytes)
    else socket.on('drain', pump).on('connect', pump)
    if (reads) socket.on('data', chunk => this.#count(chunk.toString('latin1')))
    else socket.pause()
  }

  #count(text: string): void {
    for (const [, word = ''] of text.matchAll(/^[+-](\w+)/gm))
      this.heard.set(word, (this.heard.get(word) ?? 0) + 1)
  }

  end(): void {
    for (const socket of this.#sockets) socket.destroy()
  }
}

fullTest(
  'a user that floods a node is refused, and another one is served',
  {
    timeout: 180_000,
  },
  async () => {
    await LocalCluster.run({ nodes: 1 }, async cluster => {
      const port = cluster.respPort(1)
      const admin = await Connection.open(port)
      const quotas = Object.entries(QUOTAS).flat()
      for (const [name, password] of [
        ['greedy', 'g'],
        ['polite', 'p'],
      ] as const)
        await admin.ask(['ACL', 'SETUSER', name, 'on', `>${password}`, '~*', '+@all'])
      assert.equal(await admin.ask(['ACL', 'QUOTA', 'greedy', ...quotas]), 'OK')
      await admin.ask(['SET', 'large', 'x'.repeat(200_000)])
      /** Refusals of a quota. */
      const refused = async (name: string): Promise<number> => {
        const reply = (await admin.ask(['ACL', 'QUOTA', 'greedy'])) as readonly Plain[]
        const row = reply[reply.indexOf(name) + 1] as readonly Plain[]
        return Number(row[row.indexOf('refused') + 1])
      }

      const flood = new Flood(port)
      const since = performance.now()
      for (let i = 0; i < 5; i += 1) flood.send(['BLPOP', `queue${i}`, '0'], 1)
      await until(async () => (await refused('waits')) > 0)
      for (let i = 0; i < 3; i += 1) flood.send(['GET', 'large'], BURST, false)
      await until(async () => (await refused('memory')) > 0)
      for (let i = 0; i < 100; i += 1) flood.send(['INCR', 'greed'], BURST)

      const polite = await Connection.open(port)
      assert.equal(await polite.ask(['AUTH', 'polite', 'p']), 'OK')
      let worked = 0
      const work = async (commands: number): Promise<void> => {
        for (let i = 0; i < commands; i += 1) {
          worked += 1
          assert.equal(await polite.ask(['INCR', 'work']), worked)
        }
      }
      await work(COMMANDS)
      // The flood's input is above the quota on memory, so its commands are refused for that and not counted. They
      // exceed their own quota only when enough connections are cut off, which may take ten seconds.
      for (const name of ['connections', 'commands'])
        await until(
          () => work(10).then(async () => (await refused(name)) > 0),
          name,
          REFUSED_MS_MAX,
        )

      const done = Number(await admin.ask(['GET', 'greed']))
      const seconds = (performance.now() - since) / 1000
      assert.ok(done <= QUOTAS.commands * (seconds + 1) + 1, `${done} in ${seconds} s`)
      assert.ok((flood.heard.get('TRYAGAIN') ?? 0) > 0)
      flood.end()
      // Nothing of the flood stays.
      await until(async () => {
        const reply = (await admin.ask(['ACL', 'QUOTA', 'greedy'])) as readonly Plain[]
        const used = reply.flatMap(row =>
          Array.isArray(row) ? [row[row.indexOf('used') + 1]] : [],
        )
        return used.every(value => value === 0)
      })
    })
  },
)
