// `slotcast verify` and `slotcast recover` with streams whose old entries are in extents.

import assert from 'node:assert/strict'
import { hash } from 'node:crypto'
import { existsSync, readFileSync, rmSync } from 'node:fs'
import { basename, join } from 'node:path'
import { test } from 'node:test'
import { apply, plan } from '../../src/recover/recover.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { askAt, entriesOf } from '../chaos/connection.ts'
import { exchange, slotcast } from '../chaos/operator.ts'
import { asking, moveSlot, runLines } from '../support/backup/asking.ts'
import { fullTest, ONLY_FULL } from '../support/full.ts'
import { addEntries, damage, extentFiles, SMALL_EXTENTS } from '../support/long-stream.ts'
import { until } from '../support/until.ts'

const OPTIONS = { nodes: 3, settings: { storage: SMALL_EXTENTS } }

fullTest('recover mends extents from all directories, and drops a lost one only by name', () =>
  LocalCluster.run(OPTIONS, async cluster => {
    let ask = asking(cluster)
    const ids = async () => entriesOf(await ask('XRANGE', 's', '-', '+')).map(({ id }) => id)
    const dirs = cluster.nodes.map(({ dataDir }) => dataDir) as [string, string, string]
    await addEntries(ask, dirs[0], 's', 1, 1_000)
    await runLines(ask, 'XGROUP CREATE s g 0', 'XREADGROUP GROUP g c COUNT 700 STREAMS s >')
    for (const { number } of cluster.nodes) await askAt(cluster.respPort(number), ['SAVE'])
    const holding = (id: number): string => {
      const value = hash('sha1', String(id))
      return basename(
        extentFiles(dirs[0]).find(path => readFileSync(path).includes(value)) as string,
      )
    }
    const [torn, lost] = [holding(1), holding(300)]
    const pathIn = (dir: string, file: string): string => join(dir, 'extents', file)
    await runLines(ask, 'XDEL s 5-1 700-1')
    await addEntries(ask, dirs[0], 's', 1_001, 1_400)
    // After a move, a recovery replays the logs, which read extents and close more.
    await moveSlot(cluster, { slot: 16_000, shard: 2, node: 1 })
    const hasBoth = (dir: string): boolean =>
      [torn, lost].every(file => existsSync(pathIn(dir, file)))
    await until(() => dirs.every(hasBoth), 'all nodes have the extents', 20_000)
    const before = await ids()
    for (const node of cluster.nodes) await node.kill()

    damage(pathIn(dirs[0], torn))
    damage(pathIn(dirs[1], torn), 0.7)
    rmSync(pathIn(dirs[2], torn))
    for (const dir of dirs) damage(pathIn(dir, lost))
    const verified = await slotcast('verify', '--data-dir', dirs[0])
    assert.equal(verified.code, 10)
    assert.equal(
      verified.text.match(/entries of s, .* is damaged or missing/g)?.length,
      2,
      verified.text,
    )
    let text = ''
    const say = (more: string): void => {
      text += `${more}\n`
    }
    assert.equal(await plan(dirs, say), 10)
    const name = lost.slice(lost.indexOf('-') + 1, -'.ext'.length)
    const [, first, last] =
      new RegExp(`${name} \\(\\d+ entries of s, (\\d+)-1 to (\\d+)-1`).exec(text) ??
      assert.fail(text)
    const out = join(cluster.directory, 'new')
    await assert.rejects(apply(dirs, { out }, say), new RegExp(`add --forget-extent ${name}$`))
    const needless = [name, '0123456789abcdef-01234567']
    await assert.rejects(apply(dirs, { out, forgetExtent: needless }, say), /Leave it out/)
    const applied = await slotcast(
      'recover',
      'apply',
      '--out',
      out,
      '--forget-extent',
      name,
      ...dirs,
    )
    assert.equal(applied.code, 0, applied.text)

    exchange(cluster.nodes, out)
    assert.equal((await slotcast('verify', '--data-dir', dirs[2])).code, 0)
    for (const node of cluster.nodes) node.start()
    await cluster.awaitReady()
    ask = asking(cluster)
    const isKept = (id: string): boolean =>
      Number.parseInt(id, 10) < Number(first) || Number.parseInt(id, 10) > Number(last)
    const kept = before.filter(isKept)
    assert.deepEqual([await ids(), await ask('XLEN', 's')], [kept, kept.length])
    const [, , gone] = (await runLines(ask, `XAUTOCLAIM s g other 0 ${first} COUNT 1`)) as unknown[]
    assert.deepEqual(gone, [`${first}-1`])
  }),
)

test(
  'recover drops any number of lost extents by one flag, and its notice stays short',
  { skip: ONLY_FULL },
  () =>
    LocalCluster.run({ ...OPTIONS, nodes: 1 }, async cluster => {
      const node = cluster.node(1)
      await addEntries(asking(cluster), node.dataDir, 's', 1, 5_000)
      await until(() => extentFiles(node.dataDir).length > 30, 'there are many extents', 20_000)
      const lost = extentFiles(node.dataDir).slice(0, 25)
      await askAt(cluster.respPort(1), ['SAVE'])
      await node.kill()
      for (const path of lost) rmSync(path)
      const out = join(cluster.directory, 'new')
      await assert.rejects(
        apply([node.dataDir], { out }, () => {}),
        /add --forget-extent all$/,
      )
      const { text } = await slotcast(
        'recover',
        'apply',
        '--out',
        out,
        '--forget-extent',
        'all',
        node.dataDir,
      )
      assert.equal(text.match(/\) is lost$/gm)?.length, 20, text)
      assert.match(text, /25 extents are lost in all/)
      const report = readFileSync(join(out, 'recovery.txt'), 'utf8')
      const counts = [...report.matchAll(/no intact copy of extent \S+ \((\d+) entries/g)]
      exchange(cluster.nodes, out)
      node.start()
      await cluster.awaitReady()
      const left = entriesOf(await asking(cluster)('XRANGE', 's', '-', '+'))
      assert.equal(
        left.length,
        counts.reduce((rest, [, count]) => rest - Number(count), 5_000),
      )
    }),
)
