// Scripts that try to hold a node. Each repeats something that is slow for its count of Lua instructions.

const forever = (body: string, before = '') => `${before} while true do ${body} end`
const BIG = `local s = ('x'):rep(1000):rep(1000) `
const MANY = 'local t = {} for i = 1, 7000 do t[i] = (i * 7919) % 7001 end '
const deep = (inner: string) =>
  `local function f(n) if n == 0 then ${inner} end return (('a'):gsub('a', function() f(n - 1) end)) end `

export const ATTACKS: Readonly<Record<string, string>> = {
  loop: forever(''),
  arithmetic: forever('x = (x + 1) % 7', 'local x = 0'),
  'tail calls': 'local function f() return f() end f()',
  'loop in pcall': forever('pcall(function() while true do end end)'),
  'loop in an error handler': forever('xpcall(error, function() while true do end end)'),
  'loop in a coroutine': forever(
    'coroutine.resume(coroutine.create(function() while true do end end))',
  ),
  'loop in a metamethod': 'return setmetatable({}, {__index = function() while true do end end}).x',
  'loop in a reader': `load(function() return ' ' end)`,
  errors: forever('pcall(error)'),
  'deep errors': forever('pcall(f, 90)', deep('error()')),
  'errors in handlers': forever('xpcall(error, error)'),
  'errors through pcall': forever('pcall(f)', 'local function f() pcall(f) error() end'),
  'stack overflows': forever('pcall(f)', 'local function f() return 1 + f() end'),
  coroutines: forever(
    'f()',
    'local f = coroutine.wrap(function() while true do coroutine.yield() end end)',
  ),
  'new coroutines': forever('coroutine.wrap(f)()', 'local f = function() end'),
  backtracking: `return ('a'):rep(40):match(('a*'):rep(40) .. 'b')`,
  'deep patterns': forever(
    'pcall(string.match, s, p)',
    `local s, p = ('a'):rep(600), ('a?'):rep(600)`,
  ),
  'plain find': forever(`s:find(p, 1, true)`, `${BIG} local p = ('x'):rep(1e5) .. 'y'`),
  gsub: forever(`s:gsub('.', '%0')`, BIG),
  'rep of nothing': forever(`(''):rep(2^31 - 1)`),
  concatenation: forever('local _ = s .. s', BIG),
  'comparison of strings': forever('local _ = s < t', `${BIG} local t = s .. 'y'`),
  'numbers in long strings': forever('tonumber(s)', `local s = ('1'):rep(1e5)`),
  'numbers in other bases': forever('tonumber(s, 36)', `local s = ('0'):rep(1e5)`),
  'printed numbers': forever(`x = x + 0.37 local _ = x .. ''`, 'local x = 1e-300'),
  'printed ties': forever(`local _ = 1.00000000000025e-300 .. ''`),
  'formatted floats': forever(`('%.99f'):format(1e308)`),
  'formatted integers': forever(`('%5d%x%s'):format(1, 2^60, 'a')`),
  sines: forever('math.sin(1e300)'),
  remainders: forever('math.fmod(1e308, 3e-308)'),
  random: forever('math.random()'),
  sort: forever('table.sort({unpack(t)})', MANY),
  insert: forever('table.insert(t, 1, 0) table.remove(t, 1)', MANY),
  'insert far below': 'table.insert({}, -2^31 + 1, 0)',
  unpack: forever('unpack(t)', MANY),
  'next in an emptied table': forever(
    'next(t)',
    'local t = {} for i = 1, 1e5 do t[i] = 1 end for i = 1, 1e5 do t[i] = nil end',
  ),
  'colliding strings': forever(
    `i = i + 1 t[i] = a .. i .. a`,
    `local t, i, a = {}, 0, ('x'):rep(3000)`,
  ),
  'scattered reads': forever(
    'i = (i * 7919 + 1) % 200003 local _ = t[i + 0.5]',
    'local t, i = {}, 0 for k = 0, 2e5 do t[k + 0.5] = k end',
  ),
  collections: forever(
    'collectgarbage()',
    'local t = {} for i = 1, 1e5 do t[(i * 7919) % 100003 + 0.5] = {} end',
  ),
  'collections of strings': forever(
    'collectgarbage()',
    `local t = {} for i = 1, 2e5 do t[i] = 'k' .. i end`,
  ),
  'full memory': forever('pcall(function() t[#t + 1] = s .. #t end)', `${BIG} local t = {}`),
  'small tables': forever('t = {t}', 'local t'),
  compilation: forever(
    'loadstring(s)',
    `local s = 'local a = 1 ' .. ('a = a and a or a '):rep(5000)`,
  ),
  commands: forever(`redis.call('ping')`),
  'wide commands': forever(`redis.call('echo', unpack(t))`, MANY),
  'long commands': forever(`redis.call('echo', s)`, BIG),
  'log lines': forever('redis.log(0, s)', BIG),
  digests: forever(`redis.sha1hex('')`),
  'json of a cycle': forever('pcall(cjson.encode, t)', 'local t = {} t[1] = t'),
  'json of holes': 'cjson.encode_sparse_array(false, 0) cjson.encode({[2^31 - 1] = 1})',
  'json of escapes': forever('cjson.decode(cjson.encode(s))', `local s = ('\\1\\n'):rep(1e4)`),
  'json of words': forever('cjson.decode(s)', `local s = '[' .. ('1.5,true,{},'):rep(1e3) .. '0]'`),
  'deep json': forever('pcall(cjson.decode, s)', `local s = ('['):rep(999)`),
  'copies of cjson': forever('cjson.new().encode_max_depth(5)'),
  'msgpack of a cycle': 'local t = {} for i = 1, 9 do t[i] = t end cmsgpack.pack(t)',
  'deep msgpack': forever('pcall(cmsgpack.unpack, s)', `local s = ('\\145'):rep(5000)`),
  struct: forever(`struct.unpack('dlI3', struct.pack('dlI3', 1, 2, 3))`),
  bits: forever('bit.tohex(bit.bxor(1, 2))'),
}
