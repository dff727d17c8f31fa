// What every client goes through, on a cluster of three: all it has, then the leader of its first key ends, and it
// must get on. In the full run it does so three times, since a node ends in several ways.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LocalCluster, type LocalNode } from '../../chaos/cluster.ts'
import { LOGIN, withUser } from '../../support/application-user.ts'
import { makeCertificates } from '../../support/certificates.ts'
import { IS_FULL } from '../../support/full.ts'
import { checkTlsWasUsed } from '../../support/tls-clients.ts'
import { type RedisClient, STEPS } from './client.ts'
import { Program } from './program.ts'
import { REPLICA_PORT_OFFSET } from './replicas.ts'

/** All of a step, on a busy machine. */
const STEP_MS_MAX = 60_000
/** How soon after the kill a client must be at work again, as users see it. */
const RECOVERY_MS_MAX = 30_000
const END_MS_MAX = 10_000
const SCENARIO_MS_MAX = 420_000
const CERTIFICATES = await makeCertificates()

type Ending = {
  readonly name: string
  /** Ends a node. */
  end(node: LocalNode): Promise<unknown>
  /** Whether it is started again before the client is through. */
  readonly comesBack: boolean
  /** Whether the client connects with TLS, and logs in. */
  readonly hasTls: boolean
}

const ENDINGS: readonly Ending[] = [
  { name: 'killed for good', end: node => node.kill(), comesBack: false, hasTls: false },
  { name: 'killed and back at once', end: node => node.kill(), comesBack: true, hasTls: true },
  // It hands over what it leads, and tells subscribers of sharded channels so.
  {
    name: 'ended in order and back at once',
    end: node => node.terminate(),
    comesBack: true,
    hasTls: false,
  },
]

/** Registers the test of a client. @param usual the one ending of the default run */
export function livesThrough(client: RedisClient, usual = 'killed and back at once'): void {
  const endings = ENDINGS.filter(({ name }) => IS_FULL || name === usual)
  assert.ok(endings.length > 0, `there is no ending '${usual}'`)
  test(`${client.name} does all it can, and gets on when a leader is killed`, {
    timeout: SCENARIO_MS_MAX,
    skip: client.missing(),
  }, async t => {
    for (const [step, reason] of Object.entries(client.without ?? {}))
      t.diagnostic(`no ${step}: ${reason}`)
    client.build()
    const settings = { replica_port_offset: REPLICA_PORT_OFFSET }
    await LocalCluster.run({ settings, tls: CERTIFICATES }, async cluster => {
      // A node that leads all shards is nobody's replica.
      await cluster.awaitHome()
      await client.besides?.(cluster)
      for (const [i, ending] of endings.entries()) {
        const act = () =>
          t.test(ending.name, async subtest => {
            const keys = await cluster.keyOfEachShard(`act${i}-`)
            const times = await session(cluster, client, keys, ending)
            subtest.diagnostic(`ms: ${times.join(', ')}`)
          })
        // Else leaders go home while this act does what clients do not repeat.
        await cluster.awaitHome()
        await (ending.hasTls ? withUser(cluster, act) : act())
        if (ending.hasTls) await checkTlsWasUsed(cluster)
        await cluster.awaitReady()
      }
    })
  })
}

/** @returns the steps after the end of the node, each with how many ms after it */
async function session(
  cluster: LocalCluster,
  client: RedisClient,
  keys: readonly string[],
  { end, comesBack, hasTls }: Ending,
): Promise<string[]> {
  const addresses = cluster.nodes.map(({ number }) => `127.0.0.1:${cluster.respPort(number)}`)
  const environment = hasTls ? { SLOTCAST_CACERT: CERTIFICATES.ca, ...LOGIN } : {}
  const command = [...client.command, addresses.join(','), keys.join(',')]
  const program = new Program(command, environment)
  const steps = STEPS.filter(step => client.without?.[step] === undefined)
  const waiting = steps.indexOf('waiting')
  let ended: LocalNode | null = null
  try {
    for (const [i, step] of steps.slice(0, waiting + 1).entries())
      await program.tells(i, step, STEP_MS_MAX)
    ended = cluster.node(await cluster.leaderOf(keys[0] ?? ''))
    const since = performance.now()
    await end(ended)
    if (comesBack) ended.start()
    program.say('killed')
    const times: string[] = []
    for (const [i, step] of steps.entries()) {
      if (i <= waiting) continue
      const left = since + RECOVERY_MS_MAX - performance.now()
      const at = await program.tells(i, step, Math.max(left, 0))
      times.push(`${step} ${Math.round(at - since)}`)
    }
    await program.ends(END_MS_MAX)
    return times
  } finally {
    program.kill()
    if (ended !== null && !ended.isRunning) ended.start()
  }
}
