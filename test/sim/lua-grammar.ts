// Random Lua scripts that use the language and all libraries, with right and with wrong arguments.
//
// A script computes some expressions, each under `pcall`, and returns a text for each. All texts are ASCII.

import type { Random } from '../../src/base/random.ts'

export type Grammar = {
  /**
   * Statements that call commands, such as `redis.call('RPUSH', KEYS[1], seen)`. One follows each expression,
   * whose text is in `seen`.
   */
  readonly calls?: readonly string[]
  /** Leaves out all that Redis answers differently: addresses, the collector, chance, and the bounds. */
  readonly isLikeRedis?: boolean
}

const PRELUDE = `local function show(v, depth)
  if type(v) == 'number' then return v ~= v and 'nan' or string.format('%.17g', v) end
  if type(v) == 'string' then return '"' .. v:gsub('[^ -~]', function(c) return '\\\\' .. c:byte() end) .. '"' end
  if type(v) == 'boolean' then return tostring(v) end
  if type(v) ~= 'table' or depth > 5 then return type(v) end
  local parts = {}
  for k, item in pairs(v) do parts[#parts + 1] = show(k, depth + 1) .. '=' .. show(item, depth + 1) end
  return '{' .. table.concat(parts, ',') .. '}'
end
local out, seen = {}, ''
local function try(f) seen = show({pcall(f)}, 0) out[#out + 1] = seen end`

/** `<name>` stands for one of the choices of that rule. Deep in a text only those without a `<name>` are taken. */
const RULES: Readonly<Record<string, readonly string[]>> = {
  small: words('0 1 2 3 4 5 7 8 12 31 -1 -2 -5'),
  number: [
    ...words(
      '0 1 -1 127 128 255 256 -32 -33 -129 65535 65536 -32769 2^31 -2^31 2^32 2^53 2^63 -2^63 1e15 1e14',
    ),
    ...words(
      '0.1 0.5 2.5 -1.75 1e-5 1e100 1/3 1234567890123.25 1700000000123 99999999999999.9 1/0 -1/0 5e-324',
    ),
    ...[
      '<small>',
      '(<number> + <number>)',
      '(<number> * <number>)',
      '(<small> / 7)',
      '(<small> % 3)',
      '#<string>',
    ],
    ...['math.floor(<number>)', 'math.max(<number>, <small>)', 'math.sqrt(31 + <small>)'],
  ],
  string: [
    ...words(
      `'' 'a' 'abc' 'aXb_1' 'a.b-c' '12' '-3.5e2' '0x1F' '1e' '007' '1700000000123' '(a(b)c)' 'k=v,x=y'`,
    ),
    ...[
      `'hello world'`,
      `' 12 '`,
      `'a\\0b'`,
      `'\\n\\t"/\\\\\\127'`,
      `'\\200\\255\\1'`,
      `'caf\\195\\169'`,
    ],
    ...[
      '(<string> .. <string>)',
      '(<string> .. (<small>))',
      'string.rep(<string>, <small>)',
      'string.upper(<string>)',
    ],
    'string.sub(<string>, <small>, <small>)',
  ],
  key: words(`'a' 'b' 'id' 'name' 1 2 3 12 1.5 true`),
  table: [
    ...words('{} {1,2,3} {3,1,2,1} {a=1} {1,nil,3} {[20]=1} {{},{{}}}'),
    ...[
      '{<value>, <value>, <value>}',
      '{[<key>] = <value>, [<key>] = <value>}',
      '{<value>, x = <value>}',
    ],
  ],
  value: [
    'true',
    'false',
    'nil',
    'cjson.null',
    'type',
    ...words('<number> <number> <string> <string> <table> <table>'),
  ],
  item: [
    ...words('a b . %a %d %s %w %p %A %x [a-c] [^a] [%d_] %. %b() %f[%w] %1 () %z % [ ( ) ^ $'),
    ...words('<item>* <item>+ <item>- <item>? (<item>) (<item>+) <item><item> <item><item>'),
  ],
  pattern: [`'<item>'`, `'<item><item>'`, `'^<item><item>'`, `'<item>$'`, `'%w+'`],
  replacement: [
    `'x'`,
    `'%0%0'`,
    `'<%1>'`,
    `'%2'`,
    `'%%'`,
    'string.upper',
    '{a = 1, b = true, abc = false}',
  ],
  flags: ['', '', '', '-', '0', '+', ' ', '#', '-0', '+0'],
  width: ['', '', '', '3', '12', '.0', '.3', '8.2', '.20', '100'],
  conversion: words('d d i u x X o c e E f g G s s q y'),
  json: [
    ...words(
      '1 -0 1.5e3 1E400 01 +1 0x1A -inf nan 1. - .5 12345678901234567890 true false null nul tru [] {} [1,] , : }',
    ),
    ...[
      '"a"',
      '""',
      '"\\\\n\\\\/"',
      '"\\\\u00e9"',
      '"\\\\ud83d\\\\ude00"',
      '"\\\\ud83d"',
      '"\\\\u0000"',
      '"\\\\x"',
      '"a',
    ],
    ...[
      '[<json>, <json>]',
      '[<json>]',
      '{"a":<json>}',
      ' { "a" : <json>, "b": <json> } ',
      '{<json>:1}',
      '<json> <json>',
    ],
  ],
  option: [
    ...words('b B h H i I l L T i2 I3 i8 f d s c2 c0 x > < !4 ! y'),
    '<option><option>',
    '><option>',
  ],
  bytes: [
    ...words('\\1 \\145 \\146 \\129 \\161a \\192 \\193 \\195 \\196 \\204 \\208 \\209 \\255'),
    ...words(
      '\\202abcd \\203abcdefgh \\207\\255bcdefgh \\211\\255bcdefgh \\217\\1z \\221\\255\\255\\255\\255',
    ),
    ...words('<bytes><bytes> <bytes><bytes><bytes> <bytes><bytes><bytes>'),
  ],
  bit: words('band bor bxor lshift rshift arshift rol ror tobit bnot bswap'),
  expression: [
    '<value>',
    'tostring(<number>), (<number>) .. ""',
    'tonumber(<value>), tonumber(<string>, 16), tonumber(<string>, <small>)',
    '<value> .. <string>',
    '(<number>) < <value>',
    'string.find(<string>, <pattern>, <small>)',
    'string.match(<string>, <pattern>)',
    'string.gsub(<string>, <pattern>, <replacement>)',
    '(function() local t = {} for a, b in string.gmatch(<string>, <pattern>) do t[#t + 1] = {a, b} end return t end)()',
    `string.format('%<flags><width><conversion>|%s', <number>, <string>)`,
    `string.format('%<flags><width><conversion>', <value>)`,
    'string.byte(<string>, <small>, <small>)',
    'table.concat(<table>, <string>)',
    'unpack(<table>, <small>, <small>)',
    'select(<small>, <value>, <value>)',
    '(function(t) table.sort(t) table.insert(t, <small>, 9) return table.remove(t), t end)({<small>, <small>, <small>})',
    'cjson.encode(<value>)',
    'cjson.encode(<table>)',
    `cjson.decode('<json>')`,
    'cjson.decode(cjson.encode(<table>))',
    'cmsgpack.pack(<value>, <value>)',
    'cmsgpack.unpack(cmsgpack.pack(<table>, <number>))',
    `cmsgpack.unpack('<bytes>')`,
    `cmsgpack.unpack_limit('<bytes>', <small>, <small>)`,
    `struct.pack('<option>', <number>, <value>, <string>)`,
    `struct.unpack('<option>', <string> .. 'abcdefgh\\255\\0', <small>)`,
    `struct.size('<option><option>')`,
    'bit.<bit>(<number>, <number>)',
    'bit.tohex(<number>, <small>), bit.<bit>(<value>)',
    'redis.sha1hex(<value>), redis.error_reply(<value>), redis.status_reply(<value>)',
    'error(<value>, <small>)',
    'xpcall(function() error(<table>) end, function(e) return {e} end)',
    'coroutine.wrap(function(a) return coroutine.yield(a, <expression>) end)(<value>)',
    'coroutine.resume(coroutine.create(function() return <expression> end))',
    'setmetatable({}, {__index = function(_, k) return {k, <expression>} end})[<key>]',
    `loadstring('return ' .. <string>, 'chunk')`,
    '(function() math.randomseed(<small>) return math.random(), math.random(100), math.random(<small>, 9) end)()',
  ],
  /** What shows the memory, the collector or the processor. */
  private: [
    'tostring({}), tostring(function() end), tostring(coroutine.create(function() end))',
    '(function() local t, s = {}, "" for i = 1, 20 do t[{}] = i end for _, i in pairs(t) do s = s .. i end return s end)()',
    `(function() local t, n = setmetatable({}, {__mode = 'k'}), 0 for i = 1, 300 do t[{}] = ('x'):rep(i * 20) end
      for _ in pairs(t) do n = n + 1 end return n end)()`,
    `collectgarbage('count'), collectgarbage('step', <small>), gcinfo()`,
    `collectgarbage('setpause', 100 + <small>), collectgarbage(), collectgarbage('count')`,
    'math.random(), math.random(1000), os.clock()',
    'math.sin(<number>), math.exp(<number>), (<number>) ^ (<number>), math.log(<number>)',
    `tostring(0/0), tostring(-(0/0)), tostring(math.sqrt(-1)), struct.pack('d', (1/0) * 0), ('%f'):format((1/0) % 2)`,
    `#('x'):rep(2 ^ (17 + <small> % 6)), tostring({})`,
    'cjson.encode_number_precision(), cjson.encode_number_precision(3), cjson.encode(1/3)',
    `('a'):rep(600):match(('a?'):rep(600))`,
    '(function() local function f() return {pcall(f)} end return #f() end)()',
  ],
  ending: [
    'return out',
    'return out',
    'return out',
    'return {out, <value>}',
    'error(seen)',
    'return <table>',
  ],
}
const DEPTH_MAX = 4

function words(text: string): string[] {
  return text.split(' ')
}

function pick(random: Random, choices: readonly string[]): string {
  return choices[random.below(choices.length)] as string
}

function expand(random: Random, text: string, depth: number): string {
  return text.replace(/<([a-z]+)>/g, (_, name: string) => {
    const all = RULES[name] as readonly string[]
    const plain = all.filter(choice => !/<[a-z]+>/.test(choice))
    const choice = expand(
      random,
      pick(random, depth >= DEPTH_MAX && plain.length > 0 ? plain : all),
      depth + 1,
    )
    return name === 'number' ? `(${choice})` : choice
  })
}

/** A script that compiles and ends by itself. It takes less than a millisecond, apart from a few. */
export function randomScript(
  random: Random,
  { calls = [], isLikeRedis = false }: Grammar = {},
): string {
  const lines = [PRELUDE]
  for (let left = 1 + random.below(6); left > 0; left -= 1) {
    const rule = !isLikeRedis && random.below(3) === 0 ? '<private>' : '<expression>'
    lines.push(`try(function() return ${expand(random, rule, 0)} end)`)
    if (calls.length > 0) lines.push(pick(random, calls))
  }
  lines.push(expand(random, '<ending>', 0))
  return lines.join('\n')
}
