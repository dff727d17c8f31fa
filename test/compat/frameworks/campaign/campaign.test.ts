// A short campaign with each kind of fault. It has the frameworks whose verdict does not depend on any time.

import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { runCampaign } from './campaign.ts'
import { PARTICIPANTS, type Participant } from './participants.ts'
import { tableOf, violationsOf } from './report.ts'
import { deployReplicas } from './slotcast-nodes.ts'

const NAMES = ['bullmq', 'asynq', 'lock']

test('no job is lost or run twice, and no lock has two owners, while leaders fail', async context => {
  const participants: Participant[] = []
  for (const participant of PARTICIPANTS.filter(({ name }) => NAMES.includes(name))) {
    const missing = await participant.install()
    if (missing) await context.test(participant.name, { skip: missing })
    else participants.push(participant)
  }
  if (participants.length === 0) return context.skip('no framework can be had')

  const directory = mkdtempSync(join(tmpdir(), 'slotcast-campaign-'))
  const outcome = await runCampaign({
    ...{ deploy: deployReplicas, participants, directory },
    ...{ seconds: 22, rate: 50, drainSeconds: 4 },
    tell: () => {},
  })
  const violations = violationsOf(outcome)
  const report = [tableOf(outcome), ...violations, `journals and logs stay in ${directory}`]
  assert.equal(violations.length, 0, report.join('\n'))
  rmSync(directory, { recursive: true })
})
