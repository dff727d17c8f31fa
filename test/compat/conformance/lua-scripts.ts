// Scripts whose replies must equal those of Redis 7.0.

const lines = (text: string) => text.trim().split('\n')

const CONVERSIONS = lines(String.raw`
return {1, 2.9, -2.9, 'a', true, false, {}, {{'b'}}, nil, 5}
return {2^53, 2^62, 2^63, -2^63, 1e300, 1/0, -0.5, type, cjson.null}
return {KEYS, ARGV, #KEYS, #ARGV}
return {ok = 'fine\r\nthen'}
return {err = 'MINE it\nfailed'}
return {{err = 'a b'}, {ok = 'b', 1}, {err = 1, 2}, {ok = {}, 3}}
return {double = 1.5}
return {{double = 1/0}, {double = 3}, {double = '1'}}
return {big_number = '1234567890123456789012345678901234567890'}
return {verbatim_string = {format = 'txt', string = 'a\nb'}}
return {verbatim_string = {string = 'a'}, 1}
return {map = {a = 1, b = {2}, [3] = false}}
return {set = {a = true, b = 1}}
return setmetatable({}, {__index = function() error('no') end})
redis.setresp(3) return {true, false}
redis.setresp(3) return false
return nil
return
return 1, 2
return redis.call('ping')
return redis.call('echo', 'a\0\255')
return {redis.call('echo', 0.1), redis.call('echo', 1e15), redis.call('echo', 2^63), redis.call('echo', -1/0)}
return {redis.call('echo', 1e17), redis.call('echo', 2^53), redis.call('echo', 1e-7), redis.call('echo', 0 * -1)}
return #redis.call('echo', ('x'):rep(100000))
`)

/** Each is run in both protocols of a script. */
const REPLIES = lines(`
redis.call('get', 'none')
redis.call('hgetall', 'hash')
redis.call('smembers', 'set')
redis.call('zscore', 'zset', 'a')
redis.call('zrange', 'zset', 0, -1, 'withscores')
redis.call('mget', 'none', 'text')
redis.call('lpop', 'none', 1)
redis.call('xread', 'streams', 'stream', 0)
redis.call('strlen', 'text')
redis.call('type', 'text')
redis.pcall('incr', 'text')
`).flatMap(call =>
  [2, 3].flatMap(protocol => [
    `redis.setresp(${protocol}) return ${call}`,
    `redis.setresp(${protocol}) return cjson.encode({${call}})`,
  ]),
)

const ERRORS = lines(String.raw`
return +
return 'unfinished
goto x
error('text')
error('text', 0)
error()
error(12)
error({err = 'MINE text'})
local t = nil return t.x
return 1 + {}
return #5
return ('x'):nothing()
local function f() return 1 + f() end return f()
local function f() return pcall(f) end return select('#', f()) > 100
return string.rep()
return redis.call('incr', 'text')
return redis.pcall('incr', 'text')
return {pcall(redis.call, 'incr', 'text')}
return {xpcall(function() redis.call('incr', 'text') end, function(e) return e.err end)}
return redis.call()
return redis.pcall()
return redis.call('echo', {})
return redis.pcall('echo', true)
return redis.sha1hex()
return redis.setresp(4)
return redis.setresp()
return redis.log(1)
return redis.log('x', 'y')
return redis.log(9, 'y')
return redis.log(redis.LOG_DEBUG, 'y', {}, 1)
return redis.set_repl(9)
return redis.set_repl()
return {redis.replicate_commands(), redis.breakpoint(), redis.debug('x'), redis.set_repl(redis.REPL_ALL)}
return redis.acl_check_cmd()
return redis.error_reply('')
return redis.error_reply('one')
return redis.error_reply('-MINE two words\r\n')
return redis.status_reply()
return coroutine.wrap(function() error('inside') end)()
return coroutine.wrap(function() return redis.call('ping') end)()
return coroutine.yield()
return loadstring('error("x")', '=name')()
return loadstring('error("x")')()
return {load(function() return {} end)}
return {load(function() error('x') end)}
local parts = {'return ', 4, '2'} return load(function() return table.remove(parts, 1) end)()
return math.random(0)
return math.random(2, 1)
return math.random(1, 2, 3)
`)

const PROTECTION = lines(`
x = 1
return x
return _G[{}]
KEYS = 1
KEYS[1] = 'mine' return KEYS
redis.call = nil
string.x = 1
cjson.encode = 1
rawset(_G, 'x', 1)
table.insert(math, 1)
setmetatable(_G, {})
setmetatable(redis, nil)
getmetatable(_G).__index = nil
getmetatable('').__index = nil
setmetatable({}, {__newindex = bit}).x = 1
return {rawget(_G, 'io'), rawget(_G, 'debug'), rawget(_G, 'package'), rawget(_G, 'require')}
return print
return dofile
return loadfile
local names = {} for name in pairs(redis) do names[#names + 1] = name end return #names
`)

const LIBRARIES = lines(String.raw`
return string.format('%d %5d %x %s', 1700000000123, -2^40, 2^40, 1700000000123)
return string.format('%5.2f %s %g %d%%', 1.005, 'x', '2', 3)
return string.format('%d')
return string.format('%', 1)
return string.format('%------d', 1)
return {tostring(0/0), tostring(-(0/0)), string.format('%f', 0/0), cmsgpack.pack(0/0), struct.pack('>fd', 0/0, 0/0)}
return {('hello'):sub(2, 2^40), ('hello'):sub(-2^40, 2), ('hello'):byte(1, 2^40)}
return {tonumber('ffffffffff', 16), tostring(tonumber('-1', 2)), tostring(tonumber('z', 35)), tonumber('0x10', 16)}
return {unpack({1, 2, 3}, 2)}
return select('#', unpack({}, 1, 7999))
return unpack({}, 1, 8000)
return {unpack({1, 2, 3}, 1, -1)}
return struct.pack('>I2147483648', '10')
return struct.unpack('bc0', '\3ab')
return {struct.unpack('bc0s', '\2abcd\0')}
return struct.pack('!3i', 1)
return cmsgpack.pack()
local a = {y = 5} a.x = {x = a} return cmsgpack.pack(a)
local t = {} for i = 1, 70000 do t[i] = i end return redis.sha1hex(cmsgpack.pack(t, ('x'):rep(70000), ('y'):rep(300)))
return {cmsgpack.unpack_one('\1\2', 1)}
return cmsgpack.unpack(('\1'):rep(9000))
return {cmsgpack._NAME, cmsgpack._VERSION, cjson._NAME, cjson._VERSION, _VERSION}
return cjson.encode()
return cjson.decode('')
return cjson.decode('\0a')
local t = {} t[1] = t return cjson.encode(t)
return cjson.decode(('['):rep(1001))
return #cjson.encode(cjson.decode(('['):rep(1000) .. (']'):rep(1000)))
local c = cjson.new() return {c.encode_sparse_array(true, 1, 1), c.encode({[3] = 1}), cjson.encode({[3] = 1})}
local c = cjson.new() c.encode_number_precision(3) return c.encode({1/3, 12345, 0.0005, 2.5, 100})
local c = cjson.new() return {c.encode_invalid_numbers('null'), c.encode({1/0}), c.encode_invalid_numbers(true), c.encode({1/0, 0/0})}
local c = cjson.new() c.decode_invalid_numbers(false) return {select(2, pcall(c.decode, '01')), select(2, pcall(c.decode, 'nan'))}
local c = cjson.new() c.encode_max_depth(1) return c.encode({{}})
local c = cjson.new() c.decode_max_depth(1) return c.decode('[[]]')
return cjson.new().encode_max_depth(0)
return cjson.new().encode_keep_buffer('maybe')
return cjson.new().encode_max_depth(1, 2)
local t = {} for i = 1, 20 do t[('long key '):rep(8) .. i] = i end return cjson.encode(t)
`)

const SHEBANGS = [
  '#!lua\nerror("second line")',
  '#!lua flags=no-writes,allow-stale \nreturn 1',
  '#!lua flags=\nreturn 1',
  '#!lua',
  '#!python\nreturn 1',
  '#!lua name=x\nreturn 1',
  '#!lua flags=allow-oom,what\nreturn 1',
]

export const FIXED_SCRIPTS = { CONVERSIONS, REPLIES, ERRORS, PROTECTION, LIBRARIES, SHEBANGS }

/** The keys that the scripts read. */
export const SETUP = lines(`
SET text abc
HSET hash a 1 b 2
SADD set a
ZADD zset 1.5 a inf b
XADD stream 1-1 a b
`).map(line => line.split(' '))
