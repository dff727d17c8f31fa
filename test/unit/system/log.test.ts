// What the real logger prints.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { doubleKeys } from '../../support/log-lines.ts'

const MODULE = import.meta.resolve('../../../src/system/log.ts')

test('no key stands twice in a line, whatever the fields are called, and no value is lost', () => {
  const program = `
    import { makeLog } from '${MODULE}'
    const { logger } = makeLog('info', 'n1')
    logger.info({ level: 3, time: 4, msg: 5, node: 6 }, 'own keys')
    logger.child({ shard: 1, a: 1 }).child({ shard: 2, b: 1 }).warn({ b: 2 }, 'children')`
  const output = execFileSync(process.execPath, ['--input-type=module', '-e', program])
  const lines = output.toString().trimEnd().split('\n')
  assert.deepEqual(lines.flatMap(doubleKeys), [])
  assert.deepEqual(
    lines.map(line => ({ ...JSON.parse(line), time: 'T' })),
    [
      {
        level: 'info',
        time: 'T',
        node: 'n1',
        level_: 3,
        time_: 4,
        msg_: 5,
        node_: 6,
        msg: 'own keys',
      },
      { level: 'warn', time: 'T', node: 'n1', shard: 2, a: 1, b: 2, msg: 'children' },
    ],
  )
})

test('a full disk or a field that throws costs only its line, and the log goes on', t => {
  const folder = mkdtempSync(join(tmpdir(), 'slotcast-log-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const program = `
    import { ftruncateSync } from 'node:fs'
    import { makeLog } from '${MODULE}'
    const { logger, flush } = makeLog('info', 'n1')
    for (let i = 0; i < 1000; i += 1) logger.info({ i }, 'too many')
    flush()
    ftruncateSync(1)
    logger.info({ stack: { toJSON: () => null.x }, n: 1 }, 'odd')
    logger.info({}, 'room again')`
  const limited = 'ulimit -f 4; exec "$0" --input-type=module -e "$1" >> log'
  execFileSync('sh', ['-c', limited, process.execPath, program], { cwd: folder, env: {} })
  const lines = readFileSync(join(folder, 'log'), 'utf8').trimEnd().split('\n')
  assert.deepEqual(
    lines.map(line => JSON.parse(line).msg),
    ['odd', 'room again'],
  )
})
