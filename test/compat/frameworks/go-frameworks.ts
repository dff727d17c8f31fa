// The frameworks of Go. The go.mod files in programs/ have their versions.

import { cachePath, type Framework, programPath } from './framework.ts'
import { installGo } from './install.ts'
import { installNodePackages } from './node-frameworks.ts'

export const ASYNQ: Framework = {
  name: 'asynq',
  modes: ['plain', 'sentinel', 'cluster'],
  flows: ['tasks', 'schedule', 'retry', 'unique', 'groups', 'cancel', 'periodic', 'inspector'],
  longFlows: ['lease-lost', 'bulk'],
  install: () => installGo(programPath('go'), cachePath('asynq'), './asynq'),
  command: [cachePath('asynq')],
}

/** Prometheus' exporter for Redis. A program of Node.js starts it and asks it. */
export const REDIS_EXPORTER: Framework = {
  name: 'redis-exporter',
  modes: ['plain'],
  flows: [],
  longFlows: ['hit-rate'],
  install: async () =>
    (await installNodePackages()) ||
    installGo(
      programPath('redis-exporter'),
      cachePath('redis_exporter'),
      'github.com/oliver006/redis_exporter',
    ),
  command: [
    ...['/usr/bin/env', `EXPORTER=${cachePath('redis_exporter')}`],
    ...[process.execPath, programPath('node/redis-exporter.mjs')],
  ],
}
