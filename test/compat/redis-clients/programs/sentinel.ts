// The Sentinel modes of ioredis and node-redis, as sentinel.test.ts describes.
//
//     node sentinel.ts HOST:PORT[,HOST:PORT...] ioredis|node-redis

import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { ADDRESSES, again, KEYS, LOGIN, TLS, until } from './steps.ts'

const [NAME = ''] = KEYS
const PAUSE_MS = 20

type Connections = {
  leader(...args: string[]): Promise<unknown>
  /** A connection of its own. */
  blocking(...args: string[]): Promise<unknown>
  replicaGet(key: string): Promise<unknown>
  subscribe(channel: string, hear: (message: string) => void): Promise<unknown>
}

async function ioredis(): Promise<Connections> {
  const { Redis } = await import('ioredis')
  const open = (role: 'master' | 'slave') =>
    new Redis({
      ...{ sentinels: [...ADDRESSES], name: 'jobs', role, ...LOGIN, tls: TLS ?? {} },
      ...{ sentinelUsername: LOGIN.username, sentinelPassword: LOGIN.password },
      ...{ enableTLSForSentinelMode: true, sentinelTLS: TLS ?? {} },
    }).on('error', () => {})
  const [leader, blocking, subscriber, replica] = [
    open('master'),
    open('master'),
    open('master'),
    open('slave'),
  ]
  return {
    leader: (name = '', ...args) => leader.call(name, ...args),
    blocking: (name = '', ...args) => blocking.call(name, ...args),
    replicaGet: key => replica.get(key),
    subscribe: (channel, hear) =>
      subscriber.on('message', (_, message) => hear(message)).subscribe(channel),
  }
}

async function nodeRedis(): Promise<Connections> {
  const { createSentinel } = await import('redis')
  const options = { ...LOGIN, socket: { tls: true, ...TLS } } as const
  const open = (replicaPoolSize: number) =>
    createSentinel({
      ...{ name: 'jobs', sentinelRootNodes: [...ADDRESSES], replicaPoolSize },
      ...{ nodeClientOptions: options, sentinelClientOptions: options },
    })
      .on('error', () => {})
      .connect()
  const [leader, blocking] = await Promise.all([open(1), open(0)])
  return {
    leader: (...args) => leader.sendCommand(false, args),
    blocking: (...args) => blocking.sendCommand(false, args),
    replicaGet: key => leader.sendCommand(true, ['GET', key]),
    subscribe: (channel, hear) => leader.subscribe(channel, hear),
  }
}

const { leader, blocking, replicaGet, subscribe } = await (NAME === 'ioredis'
  ? ioredis
  : nodeRedis)()
const [popped, heard] = [new Set<unknown>(), new Set<unknown>()]
let acknowledged = 0

async function write(): Promise<never> {
  for (;;) {
    await again(() => leader('RPUSH', `${NAME}:log`, `${acknowledged + 1}`))
    acknowledged += 1
    await sleep(PAUSE_MS)
  }
}

async function read(): Promise<never> {
  for (;;) {
    const reply = await blocking('BLPOP', `${NAME}:jobs`, '0').catch(() => sleep(PAUSE_MS))
    if (Array.isArray(reply)) popped.add(reply[1])
  }
}

void write()
void read()
await again(() => subscribe(`${NAME}:news`, message => heard.add(message)))
for await (const step of createInterface(process.stdin)) {
  const before = acknowledged
  const isServed = async (): Promise<boolean> => {
    await again(() => leader('RPUSH', `${NAME}:jobs`, step))
    await again(() => leader('PUBLISH', `${NAME}:news`, step))
    return popped.has(step) && heard.has(step) && acknowledged > before
  }
  await until(`${step}: all are served`, isServed, PAUSE_MS)
  const count = `${acknowledged}`
  await again(() => leader('SET', `${NAME}:acknowledged`, count))
  const found = await again(() => replicaGet(`${NAME}:acknowledged`))
  if (found !== count) throw new Error(`a replica has read ${found} in place of ${count}`)
  console.log(JSON.stringify({ step }))
}
process.exit(0)
