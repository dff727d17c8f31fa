// The flows of frameworks, against a real Redis and each form of Slotcast.
//
// Without settings, the short flows of the most used frameworks run. SLOTCAST_TEST_FULL=1 runs all flows of all of them,
// and `FRAMEWORKS=bull,asynq` those of some. `TARGETS=redis,node` and `FLOWS=delay,priority` leave out the others.

import assert from 'node:assert/strict'
import { after, describe, test } from 'node:test'
import { IS_FULL } from '../../support/full.ts'
import { RedisServer } from '../conformance/server-target.ts'
import { CATALOGUE } from './catalogue.ts'
import type { Framework } from './framework.ts'
import { once } from './install.ts'
import { runFlows } from './program.ts'
import { environmentOf, Servers, TARGETS } from './targets.ts'

/** Programs at a time. They wait most of the time, for delays and for the timers of their frameworks. */
const CONCURRENCY = 5

/** The names in an environment variable, or undefined if it is not set. @throws for a name that is not `known` */
function namesIn(variable: string, known: readonly string[]): readonly string[] | undefined {
  const value = process.env[variable]
  if (value === undefined || value === '') return undefined
  const names = value === 'all' ? known : value.split(',')
  const unknown = names.find(name => !known.includes(name))
  if (unknown !== undefined)
    throw new Error(`${variable} names ${unknown}, which is none of: ${known.join(', ')}`)
  return names
}

const nameOf = ({ name }: { readonly name: string }): string => name
const allFlowsOf = ({ flows, longFlows }: Framework): string[] => [...flows, ...longFlows]

const askedFrameworks = namesIn('FRAMEWORKS', CATALOGUE.map(nameOf))
const askedTargets = namesIn('TARGETS', TARGETS.map(nameOf))
const askedFlows = namesIn('FLOWS', CATALOGUE.flatMap(allFlowsOf))

const isUsual = (target: string): boolean => IS_FULL || ['replicas', 'cluster'].includes(target)

function flowsOf(framework: Framework): readonly string[] {
  if (askedFrameworks?.includes(framework.name) === false) return []
  const flows = askedFrameworks === undefined && !IS_FULL ? framework.flows : allFlowsOf(framework)
  return flows.filter(flow => askedFlows?.includes(flow) ?? true)
}

const chosen = CATALOGUE.filter(framework => flowsOf(framework).length > 0).map(framework => ({
  framework,
  install: once(() => framework.install()),
}))

// Programs have process groups of their own, which get no Ctrl-C. They are ended when this process exits.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1))

function register(isWanted: (flow: string) => boolean): void {
  const servers = new Servers()
  after(() => servers.stop())

  for (const target of TARGETS.filter(
    ({ name }) => askedTargets?.includes(name) ?? isUsual(name),
  )) {
    for (const { framework, install } of chosen) {
      if (target.mode === 'cluster' && !framework.modes.includes('cluster')) continue
      const flows = flowsOf(framework).filter(isWanted)
      if (flows.length === 0) continue
      const skip = target.server === 'redis' && RedisServer.missing
      test(`${framework.name} on ${target.name}`, { skip }, async context => {
        const missing = await install()
        if (missing) return context.skip(`${framework.name}: ${missing}`)
        const address = await servers.addressOf(target, framework)
        const environment = environmentOf(address, `${framework.name}-${target.name}`)
        const faults = await runFlows(framework.command, flows, environment)
        if (faults.length > 0) assert.fail(faults.join('\n'))
      })
    }
  }
}

const isBulk = (flow: string): boolean => /^(bulk|backlog)/.test(flow)

describe('frameworks', { concurrency: CONCURRENCY }, () => register(flow => !isBulk(flow)))
// Their scripts hold a shard for longer than the leases of other flows last, and their keys slow down every SCAN.
describe('bulk operations', () => register(isBulk))
