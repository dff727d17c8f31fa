// `slotcast node` with a step before its stop, which the variable BEFORE_STOP chooses.

import { once } from 'node:events'
import { parseArgs } from 'node:util'
import { loadConfig } from '../../src/config/config.ts'
import { serveNode } from '../../src/node/serve.ts'
import type { BeforeStop } from '../../src/node/serve-stop.ts'

const STEPS: Readonly<Record<string, BeforeStop>> = {
  fail: () => Promise.reject(new Error('no luck')),
  hang: async (_, signal) => {
    await once(signal, 'abort')
    console.log('the step was aborted')
  },
  remove: async ({ control, facts }, signal) => {
    control.requestMeta({ kind: 'REMOVE', node: facts.id }, () => {})
    await once(signal, 'abort')
  },
}

const { values } = parseArgs({
  options: { config: { type: 'string', multiple: true } },
  allowPositionals: true,
})
const { BEFORE_STOP: step = '' } = process.env
const beforeStop = STEPS[step]
serveNode(loadConfig(values.config ?? [], process.env), () => (beforeStop ? { beforeStop } : {}))
