// Streams whose old entries are in extents: through backups, exports and imports.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { command, jsonOf } from '../../support/backup/command-line.ts'
import { addEntries, damage, extentFiles } from '../../support/long-stream.ts'
import { until } from '../../support/until.ts'
import type { Cases, Rig } from './rig.ts'

const dataDirOf = (rig: Rig): string => rig.cluster.node(1).dataDir

/** Its snapshot names extents, and the log after that reads them and closes more. */
async function fill(rig: Rig): Promise<void> {
  await addEntries(rig.ask, dataDirOf(rig), 's', 1, 600)
  await rig.lines('XDEL s 200-1', 'XGROUP CREATE s g 0', 'COPY s twin', 'SAVE')
  await rig.lines('XTRIM s MINID 70', 'XDEL s 300-1', 'XREADGROUP GROUP g c COUNT 5 STREAMS s >')
  await addEntries(rig.ask, dataDirOf(rig), 's', 601, 1_000)
}

export const LONG_STREAMS: Cases = {
  async 'a stream with extents comes back from a base and its log'(rig) {
    await fill(rig)
    await rig.backUp()
    await rig.lines('XDEL s 650-1', 'SAVE')
    await jsonOf('backup', 'now', rig.store, ...rig.address, '--full')
    await jsonOf('backup', 'verify', rig.store, '--replay')
    await addEntries(rig.ask, dataDirOf(rig), 's', 1_001, 1_400)
    await rig.lines('XDEL s 1010-1 400-1')
    await rig.backUp()
    const contents = await rig.contents()
    await rig.empty()
    const old = new Set(extentFiles(dataDirOf(rig)))
    assert.ok((await rig.restore()).bytes > 1_900 * 320)
    assert.deepEqual(await rig.contents(), contents)
    const isClosed = () => extentFiles(dataDirOf(rig)).some(path => !old.has(path))
    await until(isClosed, 'the target closes extents', 20_000)

    const failed = await rig.slotcast(['backup', 'verify', rig.store, '--replay'], {
      TMPDIR: join(dataDirOf(rig), 'identity'),
    })
    assert.match(failed.stderr, /cannot hold the old entries of streams .*set TMPDIR/)
  },

  async 'exports have the blocks of extents, and an import takes them'(rig) {
    await fill(rig)
    await rig.backUp()
    const entries = async () => [
      await rig.values('s'),
      await rig.values('twin'),
      await rig.lines('XPENDING s g'),
    ]
    const before = await entries()
    const [live, stored, synced] = ['live', 'stored', 'synced'].map(
      name => `${rig.store}-${name}.rdb`,
    ) as [string, string, string]
    for (const words of [[live], [stored, '--from', rig.store]]) {
      const { code, stderr } = await rig.slotcast(['export', '--out', ...words])
      assert.equal(code, 0, stderr)
    }
    execFileSync('redis-cli', ['-p', String(rig.cluster.respPort(1)), '--rdb', synced], {
      stdio: 'pipe',
    })
    for (const path of [stored, synced])
      assert.ok(readFileSync(path).equals(readFileSync(live)), path)
    await rig.empty()
    const { code, stderr } = await rig.slotcast(['migrate', 'import', live])
    assert.equal(code, 0, stderr)
    assert.deepEqual(await entries(), before)
  },

  async 'a lost block ends a backup and an export, and not the node'(rig) {
    const old = new Set(extentFiles(dataDirOf(rig)))
    await addEntries(rig.ask, dataDirOf(rig), 's', 1, 1_000)
    await rig.lines('SAVE')
    damage(extentFiles(dataDirOf(rig)).find(path => !old.has(path)) as string)
    const exported = await rig.slotcast(['export', '--out', `${rig.store}.rdb`])
    assert.match(exported.stderr, /DATALOSS .* are damaged on disk/)
    const { code, stdout, stderr } = await command('backup', 'now', rig.store, ...rig.address)
    assert.notEqual(code, 0)
    assert.match(stdout + stderr, /DATALOSS/)
    // The ways past it that docs/recovery.md names.
    await rig.lines(
      'XGROUP CREATE s g 0',
      'XGROUP SETID s g 900',
      'XREADGROUP GROUP g c STREAMS s >',
    )
    assert.equal(await rig.lines('XTRIM s MINID 951'), 950)
    await rig.lines('SAVE')
    await rig.backUp()
  },
}
