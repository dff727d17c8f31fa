// The flows of BullMQ.

import { bulkFlows } from './bullmq/bulk.mjs'
import { inspectionFlows } from './bullmq/inspection.mjs'
import { jobFlows } from './bullmq/jobs.mjs'
import { timingFlows } from './bullmq/timing.mjs'
import { runFlows } from './flows.mjs'

await runFlows({ ...jobFlows, ...timingFlows, ...inspectionFlows }, bulkFlows)
