// redis-py: RedisCluster.

import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import type { LocalCluster } from '../../chaos/cluster.ts'
import { programPath } from './client.ts'
import { addsByRecipe } from './partition-recipe.ts'
import { PYTHON, redisPy, TARGET } from './redis-py.ts'
import { readsFromReplicas } from './replicas.ts'
import { livesThrough } from './scenario.ts'

livesThrough({
  ...redisPy('redis_py.py'),
  async besides(cluster) {
    await balancesReads(cluster)
    await addsByRecipe(cluster)
  },
})

async function balancesReads(cluster: LocalCluster): Promise<void> {
  const child = spawn(
    PYTHON,
    [programPath('redis_py_replicas.py'), `127.0.0.1:${cluster.respPort(1)}`],
    { env: { ...process.env, PYTHONPATH: TARGET }, stdio: ['pipe', 'pipe', 'inherit'] },
  )
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
  try {
    await readsFromReplicas(cluster, async key => {
      child.stdin.write(`${key}\n`)
      const { value, done } = await lines.next()
      return done ? null : value
    })
  } finally {
    child.kill()
  }
}
