import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Argv } from '../../../../src/base/argv.ts'
import { LuaEngine } from '../../../../src/machine/lua/engine.ts'
import { REPLY_DEPTH_MAX, TEXT_BYTES_MAX } from '../../../../src/machine/lua/limits.ts'
import { bulk, OK, type Reply } from '../../../../src/machine/replies/reply.ts'
import { luaPort } from '../../../../src/system/lua.ts'
import { ATTACKS } from './attacks.ts'
import { engine, type Options, run, scriptOf } from './rig.ts'

function plain(reply: Reply): unknown {
  if ('items' in reply) return reply.items.map(plain)
  if (reply.kind === 'bulk') return Buffer.from(reply.bytes).toString('latin1')
  if ('value' in reply) return reply.value
  return 'text' in reply ? reply.text : null
}

const answer = (source: string, options?: Options) => plain(run(source, options).reply)
const refuses = (source: string, error: RegExp) => {
  const { reply } = run(source)
  assert.match(reply.kind === 'error' ? reply.text : 'no error', error, source)
}

test('the module is read for the first script, and only the expected build is taken', () => {
  const other = new LuaEngine({ ...luaPort, readModule: () => Uint8Array.of(0) })
  assert.throws(() => other.compile(scriptOf('return 1')), /not the build/)
})

test('every attack is stopped by the bound on work @long', () => {
  const workMax = 10_000_000
  for (const [name, source] of Object.entries(ATTACKS)) {
    const stopped = { kind: 'error', text: `ERR script stopped after ${workMax} units of work` }
    assert.deepEqual(
      run(source, { workMax }),
      { reply: stopped, work: workMax, isStopped: true },
      name,
    )
  }
  assert.equal(answer('return 1'), 1)
})

test('a run needs exactly the work that it reports', () => {
  const source = `return cjson.encode({('x'):rep(100):find('y'), redis.call('ping')})`
  const whole = run(source)
  assert.deepEqual(run(source, { workMax: whole.work }), whole)
  assert.equal(run(source, { workMax: whole.work - 1 }).isStopped, true)
})

test('no command runs after the host has spent the work, and no pcall sees the stop', () => {
  let calls = 0
  const call: NonNullable<Options['host']>['call'] = (_, meter) => {
    calls += 1
    meter.add(2 ** 40)
    return OK
  }
  assert.equal(run(`pcall(redis.call, 'a') redis.pcall('b')`, { host: { call } }).isStopped, true)
  assert.equal(calls, 1)
})

test('an exception of the host passes every pcall, and the next run works', () => {
  const call = () => assert.fail('of the host')
  assert.throws(
    () => run(`pcall(coroutine.wrap(function() pcall(redis.pcall, 'a') end))`, { host: { call } }),
    /of the host/,
  )
  assert.equal(answer('return 1'), 1)
})

test('commands are in wire format, and their bytes last', () => {
  const wires: Buffer[] = []
  const call = (argv: Argv) => {
    wires.push(argv.buffer.subarray(argv.start, argv.end))
    return bulk(argv.bytes(1))
  }
  const source = `for i = 1, 3000 do redis.call('echo', i) end return redis.call('echo', ARGV[1], '')`
  assert.equal(answer(source, { host: { call }, args: ['0123456789'] }), '0123456789')
  assert.equal(String(wires[0]), '*2\r\n$4\r\necho\r\n$1\r\n1\r\n')
  assert.equal(String(wires.at(-1)), '*3\r\n$4\r\necho\r\n$10\r\n0123456789\r\n$0\r\n\r\n')
})

test('math.random takes its seed from the host, and the log gets one line', () => {
  const draw = (seed: number) =>
    answer('return tostring(math.random())', { host: { seed: () => seed } })
  assert.equal(draw(0), '0.17082803611217')
  assert.notEqual(draw(1), draw(0))
  const lines: unknown[] = []
  run(`redis.log(redis.LOG_WARNING, 'a\\nb', 1)`, {
    host: { log: (level, text) => lines.push([level, text]) },
  })
  assert.deepEqual(lines, [[3, 'a b 1']])
})

test('memory, texts and replies are bounded', () => {
  const fill = `local s, t = ('x'):rep(1000):rep(1000), {} for i = 1, 70 do t[i] = i .. s end`
  refuses(fill, /^ERR Error running script \w+, not enough memory$/)
  refuses(
    `local s, t = ('x'):rep(1e6), {} for i = 1, 17 do t[i] = s end return t`,
    /reply of the script is larger/,
  )
  refuses('local t = {} t[1], t[2] = t, t return t', /reply of the script is larger|units of work/)
  assert.match(engine.compile(scriptOf(' '.repeat(TEXT_BYTES_MAX + 1)))?.text ?? '', /longer than/)
  let nested = answer('local t = {} t[1] = t return t')
  for (let depth = 0; depth < REPLY_DEPTH_MAX; depth += 1) nested = (nested as unknown[])[0]
  assert.equal(nested, 'ERR reached lua stack limit')
})

test('nesting is bounded', () => {
  refuses(`return ('a'):rep(1e5):match(('a?'):rep(1e5))`, /pattern too complex/)
  assert.equal(
    answer(
      `pcall(string.match, ('a'):rep(600), ('a?'):rep(600)) return #('a'):rep(400):match(('a?'):rep(400))`,
    ),
    400,
  )
  refuses(`return ${'('.repeat(1000)}1${')'.repeat(1000)}`, /too many syntax levels/)
  refuses(`local function f() return (('a'):gsub('a', f)) end f()`, /C stack overflow/)
  refuses('local function f() coroutine.wrap(f)() end f()', /C stack overflow/)
  refuses(`cmsgpack.unpack(('\\145'):rep(1e5))`, /stack overflow/)
  refuses(`cjson.decode_max_depth(1e6) cjson.decode(('['):rep(1e5))`, /too many nested/)
})

test('bytecode is not loaded', () => {
  refuses('\x1bLuaQ', /attempt to load a binary chunk/)
  refuses(`assert(loadstring('\\27LuaQ'))`, /attempt to load a binary chunk/)
  refuses(
    `local s = '\\27LuaQ' assert(load(function() local t = s s = nil return t end))`,
    /binary chunk/,
  )
  refuses('assert(loadstring(string.dump(function() end)))', /binary chunk/)
})

test('what crashed Redis, or let scripts escape from it', () => {
  // CVE-2022-24834: sizes that overflow in cjson and cmsgpack.
  refuses(`cmsgpack.unpack('\\219\\255\\255\\255\\255a')`, /Missing bytes/)
  refuses(
    `local s, t = ('x'):rep(1000):rep(1000), {} for i = 1, 5000 do t[i] = s end cmsgpack.pack(t)`,
    /not enough memory/,
  )
  // CVE-2024-31449
  assert.equal(answer('return bit.tohex(65535, -2147483648)'), '0000FFFF')
  // CVE-2024-46981: finalizers.
  refuses('return newproxy(true)', /nonexistent global variable 'newproxy'/)
  // CVE-2025-49844: a collection frees the name of the chunk while it is parsed.
  const collecting = `local n = 0 return load(function() collectgarbage() for i = 1, 99 do local _ = ('%07d'):format(i) end
    n = n + 1 return n == 1 and 'error("x")' or nil end)()`
  refuses(collecting, /^ERR \(load\):1: x script/)
  // CVE-2025-46817
  for (const range of ['0, 2147483647', '-2147483648, 2147483647', '-2, 2147483647']) {
    refuses(`return unpack({1, 2, 3}, ${range})`, /too many results to unpack/)
  }
  // CVE-2025-46818: what one user changes in basic types or environments reaches the scripts of another.
  refuses(`getmetatable('').__index = {}`, /readonly table/)
  assert.equal(answer('setfenv(0, {}) setfenv(1, {}) return 1'), 1)
  assert.equal(answer(`return loadstring('return type(redis)')()`), 'table')
  // CVE-2025-46819 needs a delimiter of 2 GiB, which neither a text nor the memory holds.
  assert.equal(
    answer(`local e = ('='):rep(1e5) return loadstring('return [' .. e .. '[a]' .. e .. ']')()`),
    'a',
  )
  refuses('error({})', /^ERR unknown error script/)
})
