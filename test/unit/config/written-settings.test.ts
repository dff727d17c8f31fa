// Files, variables and secrets as people write them: each gives the result of a clean one, or names the cause.
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: settings refer to variables in this way

import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { type Environment, type LoadedConfig, loadConfig } from '../../../src/config/config.ts'
import { secretInText } from '../../../src/config/secret-text.ts'
import { passwordWarning } from '../../../src/config/stored-password.ts'
import { unknownVariables } from '../../../src/config/variables.ts'
import { ENCODINGS } from '../../support/encodings.ts'

const ROOT = join(import.meta.dirname, '../../..')
const directory = realpathSync(mkdtempSync(join(tmpdir(), 'slotcast-written-')))
process.chdir(directory)
after(() => rmSync(directory, { recursive: true }))

let written = 0
function file(contents: string | Buffer): string {
  written += 1
  writeFileSync(`${written}`, contents)
  return `${written}`
}

/** Makes `path` look like the data directory of a member. */
function member(path: string): string {
  mkdirSync(path, { recursive: true })
  writeFileSync(`${path}/identity`, '')
  writeFileSync(`${path}/cluster`, '{"clusterId":"abc"}\n')
  return path
}
const OF_MEMBER = { SLOTCAST_NODE_DATA_DIR: member('member') }

function load(contents: string | Buffer, environment: Environment = {}): LoadedConfig {
  return loadConfig([file(contents)], { SLOTCAST_NODE_ID: 'n1', HOME: '/home/me', ...environment })
}

function fault(contents: string | Buffer, environment: Environment = {}): string {
  try {
    load(contents, environment)
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    assert.equal(code, 'CONFIG', message)
    assert.doesNotMatch(message, /hunter2|\n/)
    return message
  }
  return assert.fail(`accepted: ${contents}`)
}

/** The password, and the warnings in one line. */
function password(contents: string, environment: Environment = {}): [string | null, string] {
  const { config, warnings } = load(contents, environment)
  assert.doesNotMatch(warnings.join(), /hunter2/)
  return [config.node.security.password, warnings.join()]
}
const inYaml = (value: string): string => `node:\n  security:\n    password: ${value}\n`
const inFile = (contents: string | Buffer): string =>
  `node.security.password_file: ${file(contents)}`

const CLEAN = `# A node
node:
  host_label: rack1
  data_dir: /home/me/zwölf
  memory_bytes: 1073741824
  queues: { stuck_after_ms: 90000 }
  log: { level: warn }
cluster:
  name: rack1
  enabled: false
`

test('each encoding gives the same settings', () => {
  for (const [name, encode] of Object.entries(ENCODINGS))
    assert.deepEqual(load(encode(CLEAN)), load(CLEAN), name)
  const latin1 = (text: string): Buffer => Buffer.from(text, 'latin1')
  assert.deepEqual(load(latin1('# zwölf\n')), load(''))
  assert.match(fault(latin1(CLEAN)), /data_dir is not valid UTF-8/)
})

test('friendly forms give the same settings, in a file and in variables', () => {
  const friendly = `x-small: &small { memory_bytes: 2gb, log: { level: WARNING } }
node:
  <<: *small
  host_label: &rack “rack1”
\u00a0\u00a0memory_bytes:\u00a01 GiB
  data_dir: ~/\${FOLDER}
  enable_debug_command: false
cluster: { name: *rack, enabled: on }
---
node: { queues: { stuck_after_ms: \${STUCK:-1m30s} } }
cluster: { enabled: No }
---
`
  assert.deepEqual(load(friendly, { FOLDER: 'zwölf\r' }), load(CLEAN))
  const variables = {
    SLOTCAST_NODE_HOST_LABEL: '"rack1"\r',
    SLOTCAST_NODE_DATA_DIR: '~/zwölf\r',
    SLOTCAST_NODE_MEMORY_BYTES: '1GB ',
    SLOTCAST_NODE_QUEUES_STUCK_AFTER_MS: '1.5 min',
    SLOTCAST_NODE_LOG_LEVEL: 'Warn',
    SLOTCAST_CLUSTER_NAME: '${SLOTCAST_CLUSTER_RACK}',
    SLOTCAST_CLUSTER_RACK: 'rack1',
    SLOTCAST_CLUSTER_ENABLED: '0',
  }
  assert.deepEqual(load('', variables), load(CLEAN))
  assert.equal(load('cluster.grpc.streams_max: 1e3').config.cluster.grpc.streamsMax, 1000)
  assert.equal(load('node.host_label: $${A}$b').config.node.hostLabel, '${A}$b')
})

test('a refusal names its cause, and no secret', () => {
  const cases: readonly (readonly [string, RegExp])[] = [
    ['# Redis\nport 6379\nrequirepass hunter2\n', /this looks like a redis\.conf[^;]*$/],
    ['requirepass "hunter2: x"\nsave ""\n', /a redis\.conf/],
    ['export SLOTCAST_PASSWORD=hunter2\n', /an env file/],
    ['[node]\nid = "n1"\n', /TOML/],
    ['```yaml\nnode: {}\n```\n', /Markdown/],
    ['hunter2\n', /the file must be a map/],
    ['cluster: { name: My Cluster }', /must be up to 63 lowercase letters[^^]*"My Cluster"$/],
    ['cluster.limits.connections_max: 10.000', /is ambiguous/],
    ['node: { memory_bytes: 1,5gb }', /memory_bytes is followed by a comma/],
    ['node.memory_bytes: 512', /from 128mb to 1tb: "512", which without a unit is in bytes/],
    ['node.data_dir: ${NOWHERE}/n1', /refers to the variable NOWHERE, which is not set/],
    ['node.data_dir: ${EMPTY}/n1', /the variable EMPTY, which is empty/],
    ['node.data_dir: $HOME/n1', /Write \$\{HOME\}/],
    ['node.data_dir: ~you/n1', /Write the full path/],
    ['node.data_dir: ~', /has no value/],
    ['cluster.shards: ${MY_PASSWORD}', /invalid value from the variable MY_PASSWORD/],
    ['node.tracing.endpoint: http://me:hunter2@host', /without a login/],
    [
      'node: { security: { password:hunter2 } }',
      /password must be followed by a colon and a plain space/,
    ],
    ['node: { security: { password: a,hunter2 } }', /followed by a comma/],
    [inYaml('*hunter2'), /begins with \* in quotes/],
    [inYaml('!hunter2'), /is a tag in YAML/],
    [inYaml('#hunter2'), /has no value/],
    [inYaml('@hunter2'), /line 3.*in quotes/],
    [inYaml('{hunter2}'), /put it in quotes/],
    ['node: &a { <<: [*a, *a] }', /aliases form a cycle/],
  ]
  for (const [text, cause] of cases)
    assert.match(fault(text, { EMPTY: '', MY_PASSWORD: 'hunter2' }), cause)
})

test('a path that exists as it is written stays in use, with a warning', () => {
  for (const path of ['~/old', 'old\r', '"old"', '${UNSET}/old', '$HOME/old', 'old ']) {
    const { config, warnings } = load('', { SLOTCAST_NODE_DATA_DIR: member(path) })
    assert.equal(config.node.dataDir, join(directory, path))
    assert.match(warnings.join(), /^SLOTCAST_NODE_DATA_DIR is taken literally/)
  }
})

test('a path is read in the same way a second time', () => {
  assert.equal(load('node.data_dir: ./~/new').settings['node.data_dir'], join(directory, '~/new'))
})

test('a file with CR line ends does not lead a node away from its data', t => {
  const text = '# A node\rnode.data_dir: elsewhere\r'
  assert.equal(load(text).config.node.dataDir, join(directory, 'elsewhere'))
  member('data')
  t.after(() => rmSync('data', { recursive: true }))
  assert.equal(load(text).config.node.dataDir, join(directory, 'data'))
  assert.match(load(text).warnings.join(), /CR line ends/)
})

test('the encoding of a password file is no part of the password, and is named', () => {
  for (const [name, encode] of Object.entries(ENCODINGS)) {
    const [text, warning] = password(inFile(encode('hunter2 ü\n')))
    assert.equal(text, 'hunter2 ü', name)
    assert.match(
      warning,
      /^(plain|CRLF)$/.test(name) ? /^$/ : /not taken as part of the password/,
      name,
    )
  }
  assert.match(
    password(inFile('hunter2 \n\n')).join(),
    /^hunter2,.*line break and a leading or trailing space/,
  )
  assert.match(
    password('', { SLOTCAST_NODE_SECURITY_PASSWORD: 'hunter2\r' }).join(),
    /^hunter2,.*carriage return/,
  )
  assert.match(password(inYaml('${P}'), { P: 'hunter2\r' }).join(), /^hunter2,.*carriage return/)
})

test('UTF-16 without a mark is recognised in other scripts too', () => {
  for (const text of ['пароль', 'κωδικός\r\n', '秘密の合言葉です\n']) {
    const bytes = () => Buffer.from(text, 'utf16le')
    for (const contents of [bytes(), bytes().swap16()])
      assert.match(password(inFile(contents)).join(), new RegExp(`^${text.trim()},.*UTF-16`))
  }
})

test('what YAML takes off a password is named', () => {
  assert.match(password(inYaml('hunter2 #x')).join(), /^hunter2,.*as a comment/)
  assert.match(password(inYaml('!x hunter2')).join(), /^hunter2,.*as a tag/)
  assert.match(password(inYaml('&x hunter2')).join(), /^hunter2,.*as an anchor/)
  for (const text of ['hunter2 # a remark', '!!str hunter2', '&x hunter2\nx-again: *x'])
    assert.deepEqual(password(inYaml(text)), ['hunter2', ''])
})

test('a cluster that gets no password, although one was mentioned, warns', () => {
  const emptied = { SLOTCAST_NODE_SECURITY_PASSWORD: '' }
  const warning = /^,.*is empty, so the cluster gets no password/
  assert.match(password(inYaml('hunter2'), emptied).join(), warning)
  assert.match(password(inYaml('${UNSET:-}')).join(), warning)
  assert.match(
    password(inFile('hunter2'), { SLOTCAST_NODE_SECURITY_PASSWORD_FILE: '' }).join(),
    warning,
  )
  assert.match(
    password('', { SLOTCAST_PASSWORD: 'hunter2' }).join(),
    /Use SLOTCAST_NODE_SECURITY_PASSWORD$/,
  )
  assert.deepEqual(password('node.security.open: yes', emptied), [null, ''])
  assert.deepEqual(password('', { ...OF_MEMBER, SLOTCAST_PASSWORD: 'hunter2' }), [null, ''])
})

test('an empty data directory, a key in capitals, and a directory for a file are named', () => {
  assert.match(load('node.data_dir: "${UNSET:-}"').warnings.join(), /in the current directory/)
  assert.match(fault('NODE: { id: n1 }'), /lower case, so write node$/)
  assert.match(fault('node.security.password_file: member'), /member is a directory/)
})

test('what can be seen of a password is never changed', () => {
  for (const text of [
    '123456',
    '0123',
    '1e3',
    'true',
    '0x1F',
    '1.10',
    'a$b',
    '$$',
    'a${',
    '~/a',
    'a\u00e9',
  ])
    assert.deepEqual(password(inYaml(text)), [text, ''])
  assert.deepEqual(password(inYaml('"hunter2 "')), ['hunter2 ', ''])
  assert.deepEqual(password(inYaml('a$${b}')), ['a${b}', ''])
  assert.deepEqual(password(inYaml('${P}'), { P: 'a${b}$&' }), ['a${b}$&', ''])
  assert.deepEqual(password(inFile('a${b}')), ['a${b}', ''])
  assert.deepEqual(password('', { SLOTCAST_NODE_SECURITY_PASSWORD: 'a${HOME}' }), ['a${HOME}', ''])
  for (const text of ['"hunter2"', '“hunter2”'])
    assert.match(password(inFile(text)).join(), new RegExp(`^${text},.*is in quotes`))
})

test('a doubtful password refuses a first start, and stays as it is written for a member', () => {
  const cases: readonly (readonly [string, string, RegExp])[] = [
    [
      inYaml('${SLOTCAST_PASSWORD}'),
      '${SLOTCAST_PASSWORD}',
      /variable SLOTCAST_PASSWORD, which is not set/,
    ],
    [inYaml('${EMPTY}'), '${EMPTY}', /variable EMPTY, which is empty/],
    [inYaml('a${hunter2}'), 'a${hunter2}', /write \$\$\{/],
    [inYaml('$SLOTCAST_PASSWORD'), '$SLOTCAST_PASSWORD', /easy to guess/],
    [inYaml('${env:P}'), '${env:P}', /easy to guess/],
    [inFile('${P}\n'), '${P}', /easy to guess/],
    [inFile(' \n'), ' ', /is empty but for blanks/],
    [inFile(Buffer.from('hunter2ü', 'latin1')), 'hunter2\ufffd', /not valid UTF-8/],
  ]
  for (const [text, literal, cause] of cases) {
    assert.match(fault(text, { EMPTY: '' }), cause)
    const [kept, warning] = password(text, { EMPTY: '', ...OF_MEMBER })
    assert.equal(kept, literal)
    assert.match(warning, cause)
  }
})

test('tokens and the secret between nodes are never a reference that can be guessed', () => {
  const token = 'cluster.join_token: ${SLOTCAST_JOIN_TOKEN}'
  const value = '0123456789abcdef0123456789abcdef'
  assert.equal(load(token, { SLOTCAST_JOIN_TOKEN: value }).config.cluster.joinToken, value)
  assert.match(fault(token), /SLOTCAST_JOIN_TOKEN, which is not set/)
  assert.equal(load(token, OF_MEMBER).config.cluster.joinToken, undefined)
  assert.equal(load('node.peer.secret: ${S}', { S: value }).config.node.peer.auth?.secret, value)
  assert.match(fault('node.peer.secret: ${S}', { S: '\r', ...OF_MEMBER }), /secret is empty/)
  // Peers may use this text as their secret.
  const long = '${THE_SECRET_BETWEEN_ALL_OUR_NODES}'
  const set = { THE_SECRET_BETWEEN_ALL_OUR_NODES: value }
  assert.match(fault(`node.peer.secret: ${long}`, set), /node\.peer\.secret_file/)
  assert.equal(
    load(`node.peer.secret: ${long}`, { ...set, ...OF_MEMBER }).config.node.peer.auth?.secret,
    long,
  )
})

test('the warning about the stored password says how it differs', () => {
  const warning = (configured: string, stored: string): string | null =>
    passwordWarning(secretInText(configured), given => given === stored)
  assert.equal(warning('a\r', 'a'), null)
  assert.match(`${warning('a\r', 'a\r')}`, /read with a carriage return.*ACL SETUSER/)
  assert.match(`${warning('a', '\ufeffa')}`, /read with a byte order mark/)
  assert.match(`${warning('a', 'b')}`, /only counts at the first start/)
  assert.match(`${passwordWarning(secretInText('a'), null)}`, /none is stored/)
})

test('an unknown variable gets a warning with the nearest name', () => {
  const nearest = {
    SLOTCAST_LOG_LEVEL: 'SLOTCAST_NODE_LOG_LEVEL',
    SLOTCAST_LOGLEVEL: 'SLOTCAST_NODE_LOG_LEVEL',
    SLOTCAST_DATA_DIR: 'SLOTCAST_NODE_DATA_DIR',
    SLOTCAST_SHARDS: 'SLOTCAST_CLUSTER_SHARDS',
    SLOTCAST_PASWORD: 'SLOTCAST_PASSWORD',
    slotcast_address: 'SLOTCAST_ADDRESS',
  }
  for (const [name, meant] of Object.entries(nearest))
    assert.deepEqual(load('', { [name]: 'hunter2' }).warnings, [
      `the variable ${name} is unknown, did you mean ${meant}? It is ignored`,
    ])
})

test('the variables of Kubernetes and of our own files get none', () => {
  const files = [
    'docker-compose.yml',
    'cluster/no-slots/compose.yaml',
    'cluster/Dockerfile',
    'cluster/health',
    'cluster/kubernetes/stateful-set.yaml',
    'cluster/kubernetes/backup.yaml',
  ]
  const names = files.flatMap(
    path => readFileSync(join(ROOT, path), 'utf8').match(/SLOTCAST_\w+/g) ?? [],
  )
  const links = [
    'SERVICE_HOST',
    'SERVICE_PORT_RESP',
    'PORT',
    'PORT_7001_TCP_ADDR',
    'NODE_PORT',
    'CLUSTER_SERVICE_PORT',
  ]
  const all = [...names, ...links.map(name => `SLOTCAST_${name}`)]
  assert.ok(names.length > 20)
  assert.deepEqual(
    unknownVariables(Object.fromEntries(all.map(name => [name, 'tcp://10.0.0.1:7001'])), []),
    [],
  )
})
