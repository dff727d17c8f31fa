// Has a real server write the sample as NAME.rdb, and its own full reads of it as NAME.jsonl.
//
//   bin/node test/golden/rdb/write.ts redis-8.8 /path/to/redis-server

import { rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { RespClient } from '../../../src/migrate/source/resp-client.ts'
import { bytesOf, listOf, plain } from '../../../src/migrate/verify/sides.ts'
import { RedisServer } from '../../compat/conformance/server-target.ts'
import { fullRead, type Read } from './full-read.ts'
import { fillSample, SMALL_LIMITS } from './sample.ts'

const [name = '', path = ''] = process.argv.slice(2)
const isOld = name.endsWith('6.2')
// These make a server write the opcodes for idle times, frequencies and slots.
const policy = ['--maxmemory-policy', isOld ? 'allkeys-lru' : 'allkeys-lfu']
const isCluster = name.endsWith('7.4')
const flags = [
  ...SMALL_LIMITS,
  ...policy,
  ...(isOld ? [] : ['--enable-debug-command', 'yes']),
  ...(isCluster
    ? [
        '--cluster-enabled',
        'yes',
        '--cluster-config-file',
        join(tmpdir(), `nodes-${process.pid}.conf`),
      ]
    : []),
  ...['--dir', import.meta.dirname, '--dbfilename', `${name}.rdb`],
]
// The server would load it.
rmSync(join(import.meta.dirname, `${name}.rdb`), { force: true })
const server = await RedisServer.start(flags, { name, path, missing: false })
const client = await RespClient.open(`127.0.0.1:${server.port}`)
try {
  const read: Read = (...args) => client.send(args).then(plain)
  if (isCluster) await read('CLUSTER', 'ADDSLOTSRANGE', '0', '16383')
  while (isCluster && !`${await read('CLUSTER', 'INFO')}`.includes('state:ok'));
  await fillSample(client, true)
  const lines: string[] = []
  for (const key of listOf(await read('KEYS', '*')).toSorted())
    lines.push(JSON.stringify([key, await fullRead(read, bytesOf(key))]))
  writeFileSync(join(import.meta.dirname, `${name}.jsonl`), `${lines.join('\n')}\n`)
  await read('DEBUG', 'SET-ACTIVE-EXPIRE', '0')
  await read('SET', 'string:expired', 'x', 'PX', '1')
  await read('SAVE')
} finally {
  client.close()
  await server.stop()
}
