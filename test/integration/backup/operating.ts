// What docs/backup.md tells an operator: rights, health, metrics and the drill.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { WITHIN_MS } from '../../support/backup/asking.ts'
import { LIBRARY, SAMPLES } from '../../support/backup/samples.ts'
import { freePortBase } from '../../support/ports.ts'
import { until } from '../../support/until.ts'
import { Program, SLOTCAST } from '../ctl-process.ts'
import type { Cases } from './rig.ts'

const PAGE = readFileSync(join(import.meta.dirname, '../../../docs/backup.md'), 'utf8')
const [AGENT_RIGHTS, RESTORE_RIGHTS] = Array.from(
  PAGE.matchAll(/user needs\s`(.*?)`/g),
  ([, rules]) => rules,
)
const login = (user: string) => ({ SLOTCAST_USER: user, SLOTCAST_PASSWORD: 'pw' })

export const OPERATING: Cases = {
  // It comes first, since the nodes have not heard of an agent yet.
  async 'ctl health tells of a backup that is too old'(recent, overdue) {
    const health = () => overdue.slotcast(['ctl', 'health'])
    const never = await health()
    assert.match(never.stdout, /no backup was made/)
    await overdue.backUp()
    const old = await health()
    assert.match(old.stdout, /the newest backup is .* old/i)
    await recent.backUp()
    const fine = await recent.slotcast(['ctl', 'health'])
    assert.match(fine.stdout, /the newest backup is .* old/i)
    assert.deepEqual([never.code, old.code, fine.code], [10, 10, 0])
  },

  async 'the rights that the page names are enough, and the agent is audited'(_, rig) {
    await rig.lines(
      `ACL SETUSER agent on >pw ${AGENT_RIGHTS}`,
      `ACL SETUSER restorer on >pw ${RESTORE_RIGHTS}`,
      ...SAMPLES,
      'XADD trimmed 1-1 n 1',
      'XADD trimmed 2-1 n 2',
      'XCFGSET trimmed MAXBYTES 1000000',
    )
    await rig.ask('FUNCTION', 'LOAD', LIBRARY)
    await rig.ask('SCRIPT', 'LOAD', 'return 7')
    const contents = await rig.contents()
    const succeeds = async (user: string, ...words: string[]): Promise<void> => {
      const { code, stderr } = await rig.slotcast(words, login(user))
      assert.equal(code, 0, stderr)
    }
    await succeeds('agent', 'backup', 'now', rig.store, '--full')
    await rig.lines('ACL DELUSER agent')
    await rig.empty()
    await succeeds('restorer', 'restore', rig.store, '--users')
    assert.deepEqual(await rig.contents(), contents)
    await rig.lines('XTRIM trimmed MAXLEN 1')
    await succeeds('restorer', 'restore', rig.store, '--keys', 'trimmed', '--merge')
    assert.equal(await rig.lines('XLEN trimmed'), 2)
    const audited = /"audit":true,"user":"agent".*"command":\["SLOTCAST","BACKUP","LOG".*"OK"/g
    const lines = () => rig.cluster.node(1).log.match(audited)?.length
    await until(() => lines() !== undefined, 'the audit line', WITHIN_MS)
    assert.equal(lines(), 1)
    assert.equal(await rig.lines('ACL DELUSER agent restorer'), 2)
  },

  async 'with fewer rights the commands end with NOPERM'(rig) {
    await rig.lines('SET k v')
    await rig.backUp()
    await rig.empty()
    for (const [rules, ...words] of [
      ['+slotcast|backup %R~orders:*', 'backup', 'now'],
      ['+@all -@admin ~*', 'backup', 'run'],
      ['+@all -@admin ~*', 'restore'],
    ]) {
      await rig.lines(`ACL SETUSER weak reset on >pw ${rules}`)
      const { code, stderr } = await rig.slotcast([...words, rig.store], login('weak'))
      assert.match(stderr, /^slotcast: .*NOPERM.*\n$/)
      assert.equal(code, 1)
    }
    await rig.lines('ACL DELUSER weak')
  },

  async 'the agent verifies its backup, serves metrics, and ends on SIGTERM'(rig) {
    await rig.lines(...SAMPLES)
    const address = `127.0.0.1:${(await freePortBase(1)) + 1}`
    const words = ['backup', 'run', rig.store, ...rig.address, '--metrics', address]
    const agent = new Program([SLOTCAST, ...words], {})
    try {
      await agent.until(() => /verified the backup|damaged|could not/.test(agent.stdout))
      const text = await (await fetch(`http://${address}/metrics`)).text()
      for (const line of [
        /^slotcast_backup_uploaded_bytes_total [1-9]/m,
        /^slotcast_backup_failures_total 0$/m,
        /^slotcast_backup_gaps_total 0$/m,
        /^slotcast_backup_damaged 0$/m,
        /^slotcast_backup_verified_timestamp_seconds [1-9]/m,
      ])
        assert.match(text, line)
    } finally {
      agent.child.kill('SIGTERM')
    }
    assert.equal((await agent.ended).code, 0)
  },

  async 'the drill'(target, source) {
    const lines = PAGE.slice(PAGE.indexOf('## A drill')).match(/(?<=^slotcast )(?!dev ).*/gm) ?? []
    const places: Record<string, string> = {
      backups: source.store,
      '127.0.0.1:9101': target.cluster.grpcAddress(1),
    }
    let output = ''
    for (const line of lines) {
      const ended = await source.slotcast(line.split(' ').map(word => places[word] ?? word))
      assert.equal(ended.code, 0, `${line}: ${ended.stderr}`)
      output = ended.stdout
    }
    assert.match(output, /step.*1/)
    assert.deepEqual(await target.values('drill'), ['1'])
  },
}
