// The frameworks of Node.js. programs/node/package.json has their versions.

import { type Framework, programPath } from './framework.ts'
import { installNpm, once } from './install.ts'

export const installNodePackages = once(() => installNpm(programPath('node')))

const commandOf = (name: string): string[] => [process.execPath, programPath(`node/${name}.mjs`)]

export const BULLMQ: Framework = {
  name: 'bullmq',
  modes: ['plain', 'sentinel', 'cluster'],
  flows: [
    ...['add', 'priority', 'parents', 'stalled', 'events', 'deduplication', 'pause'],
    ...['delay', 'backoff', 'rate-limit', 'global-concurrency', 'schedulers', 'lock-renewal'],
    ...['getters', 'metrics', 'clean'],
  ],
  longFlows: ['bulk-drain', 'bulk-promote', 'bulk-retry', 'bulk-clean'],
  install: installNodePackages,
  command: commandOf('bullmq'),
}

export const BULL: Framework = {
  name: 'bull',
  modes: ['plain', 'sentinel', 'cluster'],
  flows: [],
  longFlows: [
    ...['add', 'delay', 'priority', 'backoff', 'rate-limit', 'repeat', 'stalled', 'events'],
    ...['clean', 'bulk-clean'],
  ],
  install: installNodePackages,
  command: commandOf('bull'),
}

export const BEE_QUEUE: Framework = {
  name: 'bee-queue',
  modes: ['plain'],
  flows: [],
  longFlows: ['add', 'delay', 'backoff', 'stalled'],
  install: installNodePackages,
  command: commandOf('bee-queue'),
}
