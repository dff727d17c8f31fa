// The configuration of a node: precedence, defaults that depend on others, and every fault as one line.

import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { readKeyEvents } from '../../../src/broker/pubsub/keyspace-events.ts'
import { loadConfig, type NodeConfig, printableSettings } from '../../../src/config/config.ts'
import { configurationHelp, configurationPage } from '../../../src/config/page.ts'
import { OPTION_KEYS } from '../../../src/config/table.ts'

const directory = mkdtempSync(join(tmpdir(), 'slotcast-config-'))
after(() => rmSync(directory, { recursive: true }))

let written = 0
function file(text: string): string {
  written += 1
  const path = join(directory, `${written}.yaml`)
  writeFileSync(path, text)
  return path
}

function load(texts: string[], environment: Record<string, string> = {}): NodeConfig {
  return loadConfig(texts.map(file), environment).config
}

function fault(texts: string[], environment: Record<string, string> = {}): string {
  let message = ''
  assert.throws(
    () => load(texts, environment),
    (error: Error & { code: string }) => {
      message = error.message
      return error.code === 'CONFIG'
    },
  )
  assert.doesNotMatch(message, /\n/, 'one line')
  return message
}

const SEEDS = '[n1=a:7201, n2=b:7202, n3=c:7203]'

test('a node file with only an id makes a standalone node', () => {
  const config = load(['node: { id: n7 }'])
  assert.equal(config.node.id, 7)
  assert.equal(config.node.hostLabel, 'n7')
  assert.deepEqual(config.node.seeds, [{ id: 7, name: 'n7', host: '127.0.0.1', port: 7201 }])
  assert.equal(config.cluster.shards, 3)
  assert.equal(config.cluster.replicasPerShard, 1)
})

test('three seeds make three shards of three replicas, five make five', () => {
  const three = load([`node: { id: n2, seeds: ${SEEDS} }`])
  assert.equal(three.cluster.shards, 3)
  assert.equal(three.cluster.replicasPerShard, 3)
  const five = load([`node: { id: n2, seeds: "n1=a:1,n2=a:2,n3=a:3,n4=a:4,n5=a:5" }`])
  assert.equal(five.cluster.shards, 5)
  assert.equal(five.cluster.replicasPerShard, 3)
})

test('a standalone node has one shard', () => {
  const config = load(['cluster: { enabled: false }\nnode: { id: n1 }'])
  assert.equal(config.cluster.shards, 1)
  assert.equal(config.cluster.replicasPerShard, 1)
})

test('the peer address among the seeds is advertised, and seeds are sorted', () => {
  const config = load([`node: { id: n2, seeds: [n3=c:7203, n2=b:7202, n1=a:7201] }`])
  assert.deepEqual(config.node.peer.advertise, { host: 'b', port: 7202 })
  assert.deepEqual(
    config.node.seeds.map(seed => seed.id),
    [1, 2, 3],
  )
})

test('the environment overrides the later file, that the earlier file, and that the default', () => {
  const texts = [
    'cluster: { raft: { tick_ms: 20 } }\nnode: { id: n1, host_label: early, data_dir: /early }',
    'node: { host_label: late, data_dir: /late }',
  ]
  const config = load(texts, { SLOTCAST_NODE_DATA_DIR: '/environment', OTHER: '1' })
  assert.equal(config.cluster.raft.tickMs, 20)
  assert.equal(config.cluster.raft.heartbeatTicks, 2)
  assert.equal(config.node.hostLabel, 'late')
  assert.equal(config.node.dataDir, '/environment')
})

test('every option can be set in the environment', () => {
  const config = load([], {
    SLOTCAST_NODE_ID: 'n1',
    SLOTCAST_NODE_SEEDS: 'n1=a:7201, n2=b:7202,n3=[::1]:7203',
    SLOTCAST_CLUSTER_RAFT_TICK_MS: '100',
    SLOTCAST_CLUSTER_ENABLED: 'true',
  })
  assert.deepEqual(config.node.seeds[2], { id: 3, name: 'n3', host: '::1', port: 7203 })
  assert.equal(config.cluster.raft.tickMs, 100)
})

test('a v6 address is read and written with its brackets', () => {
  const { config, settings } = loadConfig(
    [file('node: { id: n1, resp: { listen: "[::1]:7001" } }')],
    {},
  )
  assert.deepEqual(config.node.resp.advertise, { host: '::1', port: 7001 })
  assert.equal(printableSettings(settings)['node.resp.listen'], '[::1]:7001')
})

test('the replica port must be valid and unused', () => {
  const text = (offset: number) => `cluster: { replica_port_offset: ${offset} }\nnode: { id: n1 }`
  assert.equal(load([text(400)]).cluster.replicaPortOffset, 400)
  assert.match(fault([text(100)]), /replica_port_offset 100 leads to port 7101, which is taken/)
  assert.match(fault([text(60_000)]), /leads to port 67001/)
})

test('keyspace events are the letters that CONFIG SET takes', () => {
  const text = (letters: string) => `node: { id: n1, notify_keyspace_events: '${letters}' }`
  assert.equal(load(['node: { id: n1 }']).node.keyspaceEvents, '')
  const environment = { SLOTCAST_NODE_NOTIFY_KEYSPACE_EVENTS: 'K$g' }
  assert.equal(load([text('Ex')], environment).node.keyspaceEvents, 'K$g')
  for (const letter of 'abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ$*,0') {
    const letters = `E${letter}`
    if (typeof readKeyEvents(letters) === 'number')
      assert.equal(load([text(letters)]).node.keyspaceEvents, letters)
    else
      assert.match(fault([text(letters)]), /notify_keyspace_events.* must be letters out of Ag\$l/)
  }
})

test('the Sentinel port exists only without slots, and must be unused', () => {
  const text = (offset: number, enabled = false) =>
    `cluster: { enabled: ${enabled}, sentinel_port_offset: ${offset} }\nnode: { id: n1, seeds: [n1=a:7201, n2=b:7201, n3=c:7201] }`
  assert.equal(load([text(400)]).cluster.sentinelPortOffset, 400)
  assert.equal(load([text(400, true)]).cluster.sentinelPortOffset, 0)
  assert.match(fault([text(100)]), /sentinel_port_offset 100 leads to port 7101, which is taken/)
})

test('the Sentinel port has a password, or is open, or neither', () => {
  const text = (access: string) => [`node: { id: n1, sentinel: { ${access} } }`]
  assert.deepEqual(load(text('password: abc')).node.sentinel, { password: 'abc', isOpen: false })
  assert.deepEqual(load(text('open: true')).node.sentinel, { password: null, isOpen: true })
  assert.match(fault(text('password: abc, open: true')), /node.sentinel.open are both set/)
  assert.match(fault(text('password: ""')), /node.sentinel.password .*empty/)
  assert.match(fault(text(`password: ${'x'.repeat(20_000)}`)), /password may have at most/)
})

test('origins are read from a list or a line', () => {
  const origins = (text: string) => load([`node: { id: n1, admin: { allow_origins: ${text} } }`])
  assert.deepEqual(
    origins('"HTTPS://Board.Example.org:443/, http://[::1]:80 ,http://localhost:*"').node.admin
      .allowOrigins,
    ['https://board.example.org', 'http://[::1]', 'http://localhost:*'],
  )
  assert.deepEqual(origins('["http://a:3000", "*"]').node.admin.allowOrigins, [
    'http://a:3000',
    '*',
  ])
  assert.deepEqual(origins('""').node.admin.allowOrigins, [])
})

for (const text of [
  'null',
  'localhost:3000',
  'http://a/path',
  'http://*.a.org',
  'http://a:99999',
  'a,,b',
  '*:*',
  'http://u@a',
]) {
  test(`${text} is refused as an origin`, () => {
    const message = fault(['node: { id: n1 }'], { SLOTCAST_NODE_ADMIN_ALLOW_ORIGINS: text })
    assert.match(
      message,
      /SLOTCAST_NODE_ADMIN_ALLOW_ORIGINS has an item that is not an origin like/,
    )
  })
}

test('host names are read from a list or a line', () => {
  const hosts = (text: string) => load([`node: { id: n1, admin: { allow_hosts: ${text} } }`])
  const { allowHosts } = hosts('"Broker.Example.org, *.svc.cluster.local, *"').node.admin
  assert.deepEqual(allowHosts, ['broker.example.org', '*.svc.cluster.local', '*'])
  assert.deepEqual(hosts('[a_b.example]').node.admin.allowHosts, ['a_b.example'])
  for (const text of ['http://a.org', 'a.org:80', 'a.*.org', 'a,,b', '.a.org']) {
    const message = fault(['node: { id: n1 }'], { SLOTCAST_NODE_ADMIN_ALLOW_HOSTS: text })
    assert.match(
      message,
      /SLOTCAST_NODE_ADMIN_ALLOW_HOSTS has an item that is not a host name like/,
    )
  }
})

test('a password comes from the environment or a file, and is never shown', () => {
  const secret = 'open-sesame'
  const inFile = (text: string) => `node: { id: n1, security: { password_file: ${file(text)} } }`
  const passwordOf = ({ node }: NodeConfig) => node.security.password
  const environment = { SLOTCAST_NODE_SECURITY_PASSWORD: secret }
  assert.equal(passwordOf(load(['node: { id: n1 }'], environment)), secret)
  assert.equal(passwordOf(load([inFile(`${secret}\n`)])), secret)
  assert.equal(passwordOf(load(['node: { id: n1 }'])), null)
  const { settings } = loadConfig([file('node: { id: n1 }')], environment)
  const shown = [
    JSON.stringify(printableSettings(settings)),
    fault([inFile(secret)], environment),
    fault([`node: { id: n1, security: { password: [${secret}] } }`]),
    fault([inFile(`${secret}\n${secret}\n`)]),
  ]
  for (const text of shown) assert.ok(!text.includes(secret), text)
  assert.match(fault([inFile('')]), /node.security.password_file \S+ is empty/)
  assert.match(
    fault(['node: { id: n1, security: { password_file: /no/file } }']),
    /ENOENT.*no.file/,
  )
})

test('the error for an unknown key suggests the nearest known one', () => {
  assert.match(
    fault(['node: { id: n1, data_dri: /x }']),
    /node\.data_dri is unknown, did you mean node\.data_dir\?/,
  )
  assert.match(fault(['nod: { id: n1 }']), /nod is unknown/)
  assert.match(
    fault(['node: { id: n1 }'], { SLOTCAST_NODE_RESP_LISTENS: 'a:1' }),
    /SLOTCAST_NODE_RESP_LISTENS is unknown, did you mean SLOTCAST_NODE_RESP_LISTEN\?/,
  )
})

test('every error in a file is reported with the name of the file', () => {
  const message = fault([
    'cluster: { shards: 5000, name: "No Good" }\nnode: { log: { level: loud } }',
  ])
  assert.match(message, /\.yaml: cluster\.shards must be from 0 to 1024: "5000"/)
  assert.match(message, /cluster\.name must be up to 63 lowercase letters/)
  assert.match(message, /node\.log\.level must be one of debug, info, warn, error: "loud"/)
  assert.match(message, /node\.id is missing/)
})

test('values of the wrong kind are refused', () => {
  const one = (text: string) => fault([`node: { id: n1 }\n${text}`])
  assert.match(one('cluster: { shards: "3 x" }'), /is not a whole number/)
  assert.match(one('cluster: { shards: 2.5 }'), /is not a whole number: "2\.5"/)
  assert.match(one('cluster: { enabled: maybe }'), /must be true or false/)
  assert.match(one('cluster: 3'), /cluster must be a map of options/)
  assert.match(one('cluster: { name: [a] }'), /needs one value, not a list/)
  assert.match(fault(['node: { id: x1 }']), /node\.id must be a lowercase n and a number/)
  assert.match(fault(['node: { id: n1, resp: { listen: "7001" } }']), /is not host:port: "7001"/)
  assert.match(
    fault(['node: { id: n1, resp: { listen: "a:70000" } }']),
    /needs a port from 1 to 65535/,
  )
  assert.match(
    fault(['node: { id: n1, seeds: [a:7201] }']),
    /an item that is not n1=host:port: "a:7201"/,
  )
  assert.match(fault(['node: { id: n1, seeds: [n1=a:1, n1=b:2] }']), /names n1 twice/)
  assert.match(fault(['- a\n- b']), /the file must be a map of options/)
})

test('invalid YAML is reported with its line', () => {
  assert.match(fault(['node: { id: n1']), /\.yaml: .* at line 1/)
  assert.match(fault(['node: { id: n1, id: n2 }']), /\.yaml: duplicate key at line 1/)
  assert.match(
    fault([]).concat(
      (() => {
        try {
          loadConfig([join(directory, 'absent.yaml')], {})
          return ''
        } catch (error) {
          return (error as Error).message
        }
      })(),
    ),
    /ENOENT: no such file or directory, open '.*absent\.yaml'/,
  )
})

test('options that contradict each other are refused', () => {
  const one = (cluster: string, node = `seeds: ${SEEDS}`) =>
    fault([`cluster: ${cluster}\nnode: { id: n1, ${node} }`])
  assert.match(
    one('{ raft: { heartbeat_ticks: 3 } }'),
    /election_ticks 20 is less than 10 heartbeats/,
  )
  assert.match(one('{ replicas_per_shard: 2 }'), /replicas_per_shard 2 is even/)
  assert.match(one('{ replicas_per_shard: 5 }'), /needs as many node\.seeds, there are 3/)
  assert.match(one('{ enabled: false, shards: 2 }'), /allows one shard/)
  assert.match(one('{ enabled: false }', 'seeds: [n1=a:7201, n2=b:7202]'), /or at least three/)
  assert.match(one('{}', 'seeds: [n2=b:7202]'), /does not name this node, n1/)
  assert.match(
    one('{}', 'grpc: { listen: "127.0.0.1:7001" }'),
    /node\.grpc\.listen 127\.0\.0\.1:7001 is also node\.resp/,
  )
  assert.match(one('{}', 'tls: { key: k }'), /certificate and node\.tls\.key need each other/)
  const pair = 'certificate: c, key: k'
  assert.match(
    one('{}', `tls: { ${pair}, client_certificates: required }`),
    /client_certificates required needs node\.tls\.ca/,
  )
  assert.match(
    one('{}', `tls: { ${pair}, ca: a, client_certificates: required, mode: optional }`),
    /client_certificates required needs node\.tls\.mode required/,
  )
  assert.match(
    one('{}', `tls: { ${pair}, certificate_user: name }`),
    /certificate_user name needs node\.tls\.client_certificates/,
  )
  assert.match(one('{}', 'tls: { ca: a }'), /node\.tls\.ca needs node\.tls\.certificate/)
  assert.match(one('{}', 'resp: { listen: "0.0.0.0:7001" }'), /node\.resp\.advertise is missing/)
})

test('the fingerprint depends only on agreed options and the names of the seeds', () => {
  const base = load([`node: { id: n1, seeds: ${SEEDS} }`]).fingerprint
  assert.match(base, /^[0-9a-f]{32}$/)
  const same = load([
    `cluster: { raft: { tick_ms: 60 } }\nnode: { id: n2, data_dir: /x, seeds: ${SEEDS} }`,
  ])
  assert.equal(same.fingerprint, base)
  const moved = load([`node: { id: n1, seeds: [n1=x:1, n3=y:2, n2=z:3] }`])
  assert.equal(moved.fingerprint, base)
  assert.notEqual(
    load(['cluster: { replicas_per_shard: 1 }\nnode: { id: n1 }']).fingerprint,
    load([`cluster: { replicas_per_shard: 1 }\nnode: { id: n1, seeds: [n1=a:1, n2=b:1] }`])
      .fingerprint,
  )
  for (const cluster of ['{ shards: 4 }', '{ name: other }', '{ replicas_per_shard: 1 }']) {
    const other = load([`cluster: ${cluster}\nnode: { id: n1, seeds: ${SEEDS} }`])
    assert.notEqual(other.fingerprint, base, cluster)
  }
})

test('every option is in the page and in the help, and the page on disk is current', () => {
  for (const key of OPTION_KEYS) {
    assert.ok(configurationPage().includes(`\`${key}\` |`), key)
    assert.ok(configurationHelp().includes(key), key)
  }
  assert.equal(
    readFileSync('docs/reference/configuration.md', 'utf8'),
    configurationPage(),
    'npm run docs',
  )
})

test('a node that joins needs no id and no seeds, and a founder does not join', () => {
  const addresses = [
    { host: 'a', port: 1 },
    { host: 'b', port: 2 },
  ]
  for (const text of ['[a:1, b:2]', '"a:1, b:2"'])
    assert.deepEqual(load([`node: { join: ${text} }`]).node.join, { addresses, token: null })
  assert.deepEqual(load(['node: { join: wait }']).node.join?.addresses, [])
  assert.equal(load(['node: { id: n1, seeds: n1=a:1, join: b:2 }']).node.join, undefined)
  assert.match(fault(['node: { join: [a] }']), /node.join has an item that is not host:port: "a"$/)
  assert.match(fault(['node: { join: a:1, join_token: short }']), /needs 16 to 256 characters/)
})
