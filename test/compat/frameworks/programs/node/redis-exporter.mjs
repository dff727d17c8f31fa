// The flow of redis_exporter, whose file the variable EXPORTER names.

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { Redis } from 'ioredis'
import { freePort } from '../../../../support/ports.ts'
import { addresses, options, queueName } from './connection.mjs'
import { numbers, reaches, runFlows } from './flows.mjs'

const READS = 20

/** Other programs use the server too, so its counters grow by at least the reads of this flow. */
async function hitRate(scope) {
  const listen = `127.0.0.1:${await freePort()}`
  const [{ host, port }] = addresses
  const flags = [`--redis.addr=${host}:${port}`, `--web.listen-address=${listen}`]
  const exporter = spawn(process.env.EXPORTER, flags, { stdio: 'ignore' })
  scope.keep(exporter, () => exporter.kill())
  const metric = async name => {
    const text = await (await fetch(`http://${listen}/metrics`)).text()
    const line = text.split('\n').find(each => each.startsWith(`${name} `))
    return Number(line?.split(' ')[1])
  }
  await reaches(() => metric('redis_up').catch(() => 0), 1)
  const hits = await metric('redis_keyspace_hits_total')
  const misses = await metric('redis_keyspace_misses_total')
  const redis = scope.keep(new Redis(options), () => redis.quit())
  const key = queueName(scope.name)
  await redis.hset(key, 'field', 'value')
  await Promise.all(numbers(READS).flatMap(() => [redis.hgetall(key), redis.get(`${key}-absent`)]))
  assert.ok((await metric('redis_keyspace_hits_total')) >= hits + READS, 'hits')
  assert.ok((await metric('redis_keyspace_misses_total')) >= misses + READS, 'misses')
  assert.ok((await metric(`redis_db_keys{db="db${options.db}"}`)) >= 1, 'keys of the database')
}

await runFlows({ 'hit-rate': hitRate })
