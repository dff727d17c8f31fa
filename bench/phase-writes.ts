// SET, LPUSH, HSET and ZADD by redis-benchmark beside a bare redis-server: 50 x 16.

import { type Context, redisDrive, startCluster, VALUE_BYTES } from './bench-context.ts'
import { besideRedis, type Drive } from './beside-redis.ts'
import { ask, hasRedis, RANDOM } from './redis.ts'

const CLIENTS = 50
const PIPELINE = 16
const KEY = 'bench-writes'
const VALUE = 'x'.repeat(VALUE_BYTES)
/** What follows the key, by command. */
const WORDS: Readonly<Record<string, readonly string[]>> = {
  SET: [VALUE],
  LPUSH: [VALUE],
  HSET: ['field', VALUE],
  ZADD: [RANDOM, RANDOM],
}

export async function writesPhase(context: Context): Promise<void> {
  if (!hasRedis()) {
    context.say('skipped: redis-server and redis-benchmark are not installed')
    return
  }
  const cluster = await startCluster(context, 'writes')
  try {
    for (const name of Object.keys(WORDS)) {
      await besideRedis(context, cluster, {
        phase: 'writes',
        what: `${name}, ${CLIENTS} x ${PIPELINE}`,
        key: KEY,
        bound: null,
        drive: () => fromEmpty(name),
      })
    }
  } finally {
    await cluster.stop()
  }
}

/** Each round begins without the key, so all rounds do the same work. */
function fromEmpty(name: string): Drive {
  const write = redisDrive([name, KEY, ...(WORDS[name] ?? [])], CLIENTS, PIPELINE)
  return async (seconds, port) => {
    await ask(port, ['UNLINK', KEY])
    return write(seconds, port)
  }
}
