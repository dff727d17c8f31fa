// A run depends on its script alone. LUA_SCRIPTS=10000 runs more random scripts.

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { existsSync, mkdtempSync, realpathSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join, resolve } from 'node:path'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { build } from 'esbuild'
import { LuaEngine } from '../../../../src/machine/lua/engine.ts'
import type { Image } from '../../../../src/machine/lua/image.ts'
import { Instance } from '../../../../src/machine/lua/instance.ts'
import { luaPort } from '../../../../src/system/lua.ts'
import { fullTest } from '../../../support/full.ts'
import { SCRIPTS, sumOf } from './history.ts'
import { engine, run } from './rig.ts'

const execute = promisify(execFile)
const sums = (on: LuaEngine) => SCRIPTS.map(source => sumOf(source, on))
const expected = sums(engine)

test('runs are equal whatever was run, cached or grown before', () => {
  assert.deepEqual(sums(engine), expected)
  const forgetful = new LuaEngine(luaPort, 0)
  // This makes the engine replace its instance.
  run(`local s, t = ('x'):rep(1000):rep(1000), {} for i = 1, 20 do t[i] = i .. s end`, {
    engine: forgetful,
  })
  const backwards = SCRIPTS.toReversed().map(source => sumOf(source, forgetful))
  assert.deepEqual(backwards.toReversed(), expected)
})

test('a script that runs again finds the same memory in use, whatever its last run has left in free memory', () => {
  // The text and the parser leave large free regions in the image.
  const padding = Array.from(
    { length: 150 },
    (_, i) => `do local f${i} = function() return ${i} end end`,
  )
  const source = `${padding.join('\n')}
    local t = {}
    for i = 1, ARGV[1] do t[i] = { ('\\255'):rep(i * ARGV[2]) } if i % 3 == 0 then collectgarbage() t[i - 1] = 0 end end
    return { tostring(t), tostring(t[#t]), collectgarbage('count') * 1024 }`
  for (const args of [
    ['1', '1'],
    ['200', '9'],
    ['40', '700'],
    ['2', '30000'],
    ['20', '1'],
  ]) {
    const first = run(source, { args, engine: new LuaEngine(luaPort) })
    assert.equal(first.reply.kind, 'array')
    assert.deepEqual(run(source, { args }), first)
  }
  for (const [i, source] of SCRIPTS.entries())
    assert.deepEqual([sumOf(source, engine), sumOf(source, engine)], [expected[i], expected[i]])
})

test('a planted fault is found: compilations do not begin with the image', t => {
  const faulty = new LuaEngine(luaPort)
  const { restore } = Instance.prototype
  let first: Image | undefined
  // A run needs the image of its script. Without the first image, that has what earlier scripts left behind.
  t.mock.method(Instance.prototype, 'restore', function (this: Instance, image: Image) {
    first ??= image
    if (image !== first) restore.call(this, image)
  })
  const some = SCRIPTS.slice(3, 20).map(source => sumOf(source, faulty))
  assert.equal(some[0], expected[3])
  assert.notDeepEqual(some, expected.slice(3, 20))
})

fullTest(
  'runs are equal on each Node.js of this machine, with either compiler and three quarters of the stack @long',
  async t => {
    const directory = mkdtempSync(join(tmpdir(), 'slotcast-lua-'))
    t.after(() => rmSync(directory, { recursive: true }))
    symlinkSync(
      resolve(import.meta.dirname, '../../../../node_modules'),
      join(directory, 'node_modules'),
    )
    const outfile = join(directory, 'sums.mjs')
    const contents = `import { SCRIPTS, sumOf } from './history.ts'
    import { engine } from './rig.ts'
    console.log(JSON.stringify(SCRIPTS.map(source => sumOf(source, engine))))`
    await build({
      stdin: { contents, resolveDir: import.meta.dirname },
      outfile,
      bundle: true,
      format: 'esm',
      platform: 'node',
    })

    const { PATH = '' } = process.env
    const onPath = PATH.split(delimiter).map(folder => join(folder, 'node'))
    const nodes = new Set(
      [process.execPath, ...onPath.filter(existsSync)].map(path => realpathSync(path)),
    )
    for (const node of nodes) {
      const version = await execute(node, ['--version']).catch(() => null)
      const [major = 0] = (version?.stdout ?? '').slice(1).split('.').map(Number)
      // Nodes of 0.5 run on Node.js 24, and share a cluster with these during an upgrade.
      if (major < 24) continue
      for (const flags of [['--liftoff-only', '--no-opt', '--stack-size=738'], ['--no-liftoff']]) {
        const { stdout } = await execute(node, [...flags, outfile], { maxBuffer: 2 ** 28 })
        assert.deepEqual(JSON.parse(stdout), expected, `${node} ${flags.join(' ')}`)
        t.diagnostic(`${version?.stdout.trim()} ${flags.join(' ')}`)
      }
    }
  },
)
