import assert from 'node:assert/strict'
import { test } from 'node:test'
import { testJob } from 'slotcast-client'
import { sendMail } from './mail.worker.js'

test('a cancelled job sends no mail', async () => {
  const job = testJob({ to: 'ann@example.com' })
  job.cancel()
  await assert.rejects(sendMail(job), { name: 'AbortError' })
})
