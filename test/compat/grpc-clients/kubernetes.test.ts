// The chart and the plain manifests: valid by the schemas of Kubernetes, and a configuration that nodes accept.
// test/kubernetes runs them in a real cluster.

import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { after, test as anyTest } from 'node:test'
import { parse, parseAllDocuments, stringify } from 'yaml'
import { parseAddresses } from '../../../src/cli/ctl/target.ts'
import { refuseExposedStart } from '../../../src/config/exposure.ts'
import { loadPodConfig } from '../../../src/node/pod/start.ts'
import { Authority } from '../../support/authority.ts'
import { ONLY_FULL, variants } from '../../support/full.ts'
import { HELM, HELM_MISSING, KUBECTL } from '../../support/helm.ts'

const ROOT = join(import.meta.dirname, '../../..')
const CHART = join(ROOT, 'cluster/chart')
/** Of kubernetes-validate, from PyPI. It has the schemas in it. */
const VERSION = '1.37.0'
const VALIDATOR = join(ROOT, `.tmp/kubernetes-validate-${VERSION}`)
const { SLOTCAST_PYTHON: PYTHON = '/usr/bin/python3' } = process.env
const OUTBOX = 'outbox.enabled=true,outbox.database.existingSecret=db'
const EVERYTHING = [
  `${OUTBOX},outbox.database.caSecret=db-ca,outbox.replicas=2,outbox.args={--table,shop.outbox}`,
  'replicas=5,tls.existingSecret=tls,auth.existingSecret=login,storage.className=fast',
  'external.enabled=true,external.domain=example.org,external.annotations.host=$(POD).example.org',
  'backup.enabled=true,backup.store=s3://acme/broker,backup.existingSecret=s3,metrics.enabled=true',
  'config.node.log.level=debug,config.cluster.replica_port_offset=500,imagePullSecrets[0].name=pull',
  'config.cluster.limits.memory_bytes_max=1000000000,config.node.tls.client_certificates=required',
]

const scratch = mkdtempSync(join(tmpdir(), 'slotcast-kubernetes-'))
after(() => rmSync(scratch, { recursive: true }))
cpSync(join(ROOT, 'cluster'), scratch, { recursive: true })
const secrets = join(scratch, 'kubernetes/secrets')
mkdirSync(secrets, { recursive: true })
execFileSync(join(ROOT, 'cluster/make-secrets'), [secrets])
const authority = await Authority.make()
const { certificate, key } = await authority.sign('node', [{ type: 'dns', value: '*.shop.svc' }])
for (const [name, path] of Object.entries({
  'tls.crt': certificate,
  'tls.key': key,
  'ca.crt': authority.ca,
}))
  cpSync(path, join(secrets, name))

const test = (name: string, run: () => void) => anyTest(name, { skip: HELM_MISSING }, run)

function objectsOf(text: string) {
  const all = parseAllDocuments(text)
    .map(document => document.toJS())
    .filter(Boolean)
  const find = (kind: string, name = 'slotcast') =>
    all.find(each => each.kind === kind && each.metadata.name === name)
  return { all, find, pod: find('StatefulSet')?.spec.template.spec }
}

function helm(command: string[], values: string[]) {
  const image = values.some(value => value.startsWith('image')) ? [] : ['image=slotcast:1']
  const flags = [...image, ...values].flatMap(value => ['--set', value])
  const rules = `metrics.rules=${ROOT}/cluster/monitoring/alerts.yaml`
  const args = [...command, CHART, '-n', 'shop', '--kube-version', '1.34.0', '--set-file', rules]
  return spawnSync(HELM, [...args, ...flags], { encoding: 'utf8' })
}

function render(...values: string[]) {
  const { status, stdout, stderr } = helm(['template', 'slotcast'], values)
  assert.equal(status, 0, stderr)
  return objectsOf(stdout)
}

const plain = (folder: string) =>
  objectsOf(execFileSync(KUBECTL, ['kustomize', join(scratch, folder)], { encoding: 'utf8' }))

/** What the node of a pod reads, with the variables that Kubernetes would give it. */
function configOf({ find, pod }: ReturnType<typeof objectsOf>, ordinal: number, founders = 0) {
  const { data } = find('ConfigMap')
  const fields = { 'metadata.name': `slotcast-${ordinal}`, 'metadata.namespace': 'shop' }
  const env = Object.fromEntries(
    pod.containers[0].env.map(({ name, value, valueFrom }) => [
      name,
      value ?? data[valueFrom.configMapKeyRef?.key] ?? fields[valueFrom.fieldRef.fieldPath] ?? '1',
    ]),
  )
  const print = [process.execPath, '-p', 'JSON.stringify(process.env)']
  const printed = execFileSync(join(ROOT, 'cluster/kubernetes/start'), print, { env })
  const file = join(scratch, 'slotcast.yaml')
  writeFileSync(file, data['slotcast.yaml'].replace(/\/etc\/slotcast\/(secrets|tls)/g, secrets))
  const { config, warnings } = loadPodConfig([file], JSON.parse(`${printed}`), founders)
  refuseExposedStart(config)
  assert.deepEqual(warnings, [])
  return config
}

function hasValidator(): boolean {
  if (existsSync(VALIDATOR)) return true
  const half = `${VALIDATOR}.half`
  const install = ['-m', 'pip', 'install', '--retries=1', '--no-compile', '--target', half]
  if (spawnSync(PYTHON, [...install, `kubernetes-validate==${VERSION}`]).status !== 0) return false
  renameSync(half, VALIDATOR)
  return true
}

function validate(yaml: string): { status: number | null; output: string } {
  const file = join(scratch, 'objects.yaml')
  writeFileSync(file, yaml)
  const program = join(VALIDATOR, 'bin/kubernetes-validate')
  const env = { ...process.env, PYTHONPATH: VALIDATOR }
  const { status, stdout, stderr } = spawnSync(PYTHON, [program, '--strict', file], { env })
  return { status, output: `${stdout}${stderr}` }
}

test('helm lint passes, and the plain manifests are what the chart renders', () => {
  for (const values of [[], EVERYTHING]) {
    const { status, stdout } = helm(['lint', '--strict'], values)
    assert.equal(status, 0, stdout)
  }
  const env = { ...process.env, HELM }
  execFileSync(process.execPath, ['scripts/manifests.mjs', '--check'], { cwd: ROOT, env })
})

anyTest(
  'all objects are valid, and a misspelt field would not be',
  {
    skip: ONLY_FULL || HELM_MISSING || (!hasValidator() && 'pip does not get kubernetes-validate'),
  },
  () => {
    const objects = [render('noSlots.enabled=true'), render(...EVERYTHING), plain('external')]
      .flatMap(({ all }) => all)
      // The validator lacks the schemas of the Prometheus Operator, and needs long for each of the equal Services.
      .filter(
        ({ apiVersion, metadata }) => !/coreos/.test(apiVersion) && !/-[1-9]$/.test(metadata.name),
      )
    const { status, output } = validate(objects.map(each => stringify(each)).join('---\n'))
    assert.equal(status, 0, output)
    assert.equal(output.match(/passed for resource/g)?.length, objects.length, output)
    const misspelt = validate(stringify(render().find('StatefulSet')).replace('resizeP', 'resizep'))
    assert.notEqual(misspelt.status, 0)
    assert.match(misspelt.output, /resizepolicy/)
  },
)

test('each address that a node advertises leads to a port of its pod, also before it is ready', () => {
  const clusters = [render(), render(...EVERYTHING), render('noSlots.enabled=true')]
  for (const objects of [...clusters, ...['kubernetes', 'external', 'no-slots'].map(plain)]) {
    const last = objects.find('StatefulSet').spec.replicas - 1
    const { node, cluster } = configOf(objects, last)
    const shift = cluster.replicaPortOffset || cluster.sentinelPortOffset
    const second = {
      listen: { port: 7001 + shift },
      advertise: { ...node.resp.advertise, port: 7001 + shift },
    }
    const doors = [node.resp, node.grpc, node.peer, node.admin, second, ...(node.listeners ?? [])]
    for (const { listen, advertise } of doors) {
      const { spec } = objects.find('Service', advertise.host.split('.')[0])
      assert.deepEqual(Object.values(spec.selector), [`slotcast-${last}`])
      assert.equal(spec.publishNotReadyAddresses, true)
      const { port, targetPort = port } = spec.ports.find(each => each.port === advertise.port)
      assert.equal(targetPort, listen.port)
    }
    assert.equal(objects.pod.terminationGracePeriodSeconds, node.stopWaitMs / 1000 + 10)
    assert.equal(objects.pod.containers[0].livenessProbe.terminationGracePeriodSeconds, 10)
    assert.equal(configOf(objects, 0, 3).node.seeds.length, 3)
  }
})

test('values reach the nodes', () => {
  const { node, cluster } = configOf(render(...EVERYTHING), 0)
  assert.deepEqual(
    [node.log.level, node.tls?.clientCertificates, node.listeners?.[0]?.advertise.host],
    ['debug', 'required', 'slotcast-0.example.org'],
  )
  assert.deepEqual([cluster.limits.memoryBytesMax, cluster.backup.ageMsMax], [1e9, 60_000])
  for (const objects of [render('noSlots.enabled=true'), plain('no-slots')])
    assert.equal(configOf(objects, 2, 3).cluster.mode, 'no-slots')
  assert.equal(
    render('image.repository=acme/broker,image.tag=7').pod.containers[0].image,
    'acme/broker:7',
  )
  assert.equal(configOf(render('replicas=1'), 0, 1).cluster.replicasPerShard, 1)
  assert.equal(configOf(render('development=true'), 0, 3).node.hostLabel, 'n1')
})

test('the pods insist on three machines unless they are told otherwise', () => {
  const machines = (...values: string[]) =>
    render(...values).pod.topologySpreadConstraints[0].minDomains
  assert.deepEqual([machines(), machines('replicas=5')], [3, 3])
  for (const value of ['spread=preferred', 'development=true', 'replicas=1'])
    assert.equal(machines(value), undefined, value)
})

test('rendering again or scaling changes no pod, and an option changes all', () => {
  const template = (...values: string[]) => render(...values).find('StatefulSet').spec.template
  assert.deepEqual(template('replicas=9'), template())
  assert.notDeepEqual(template('config.node.log.level=warn'), template())
  const names = render().all.map(({ kind, metadata }) => `${kind} ${metadata.name}`)
  assert.doesNotMatch(names.join(), /Secret|founding/)
  assert.ok(render('replicas=9').find('Service', 'slotcast-pod-8'))
})

test('a wrong value renders nothing, and the error names it', () => {
  const wrong = {
    'image=': /image is missing/,
    'image=a b': /image.*does not match/,
    'replicasPerShard=2': /replicasPerShard is 2, but must be 1, 3 or 5/,
    'replicas=2': /replicas is 2, but each shard has 3 replicas/,
    'replicasPerShard=5': /replicas is 3, but each shard has 5/,
    'replicas=0': /replicas.*minimum/,
    'replica=5': /'replica' not allowed/,
    'resources.limits.memory=200M': /memory is 200M, but a node needs at least 256Mi/,
    'resources.limits.memory=512': /memory is 512, but a node needs/,
    'resources.limits.memory=512m': /memory.*'512m' does not match/,
    'resources.requests.memory=2.5Gi': /more than resources.limits.memory/,
    'config.cluster.limits.memory_bytes_max=8GiB': /over 80% of resources.limits.memory/,
    'config.node.memory_bytes=8gb': /'memory_bytes' not allowed/,
    'podLabels.team=a/b': /podLabels\/team.*does not match/,
    'storage.size=10Mi': /storage.size is 10Mi/,
    'external.enabled=true': /needs external.domain/,
    'backup.enabled=true': /needs either backup.store or backup.existingClaim/,
    'outbox.enabled=true': /needs outbox.database.existingSecret/,
    'outbox.args={postgres://app:secret@db/shop}': /outbox.args must not have a URL/,
    'noSlots.enabled=true,replicasPerShard=1': /standalone node/,
    'config.node.log.levle=info': /'levle' not allowed/,
    'config.node.log.level=loud': /level.*must be one of/,
    'config.cluster.replicas_per_shard=2': /'replicas_per_shard' not allowed/,
    'config.cluster.raft.tick_ms=1': /tick_ms.*minimum/,
    'fullnameOverride=My.Broker': /cannot name the pods/,
  }
  for (const [value, error] of variants(Object.entries(wrong), 4)) {
    const { status, stdout, stderr } = helm(['template', 'slotcast'], [value])
    assert.deepEqual([status, stdout], [1, ''], value)
    assert.match(stderr, error)
  }
})

test('two releases in one namespace share no name and no selector', () => {
  const other = objectsOf(helm(['template', 'billing'], EVERYTHING).stdout)
  const words = JSON.stringify(other.all.filter(({ kind }) => kind !== 'PrometheusRule'))
  assert.doesNotMatch(words, /"(name|secretName|[\w./]+\/(pod-)?name)":"slotcast-/)
  for (const { metadata } of other.all) assert.match(metadata.name, /^billing-slotcast/)
  assert.doesNotMatch(words, /kubernetes.io\/name":"slotcast"/)
})

test('the tools and the test are as confined as a node, and no Service leads to them', () => {
  const objects = render(...EVERYTHING)
  const agent = objects.find('Deployment', 'slotcast-backup').spec.template
  const relay = objects.find('Deployment', 'slotcast-outbox').spec.template
  for (const { metadata, spec } of [agent, relay, objects.find('Pod', 'slotcast-test')]) {
    assert.notEqual(metadata.labels['app.kubernetes.io/name'], 'slotcast')
    assert.equal(spec.automountServiceAccountToken, false)
    assert.deepEqual(spec.securityContext, objects.pod.securityContext)
    assert.deepEqual(spec.containers[0].securityContext, objects.pod.containers[0].securityContext)
    assert.deepEqual(spec.volumes[0].secret.items, [{ key: 'password', path: 'password' }])
  }
  const [value, ofRelay] = [agent, relay].map(
    ({ spec }) => spec.containers[0].env.find(({ name }) => name === 'SLOTCAST_ADDRESS').value,
  )
  assert.equal(ofRelay, value)
  assert.deepEqual(parseAddresses(value.replaceAll('$(NAMESPACE)', 'shop')).slice(0, 4), [
    ...configOf(objects, 0, 3).node.seeds.map(({ host }) => `${host}:7101`),
    'slotcast-0.slotcast-pods.shop.svc:7101',
  ])
})

test('the relay gets its database, its login and its CAs from Secrets', () => {
  const relayOf = (...values: string[]) => {
    const { replicas, template } = render(...values).find('Deployment', 'slotcast-outbox').spec
    const { containers, volumes } = template.spec
    const [{ args, env, volumeMounts }] = containers
    const variable = (wanted: string) => env.find(({ name }) => name === wanted)
    /** The Secret and the key from which a variable gets its value, or the file that it names. */
    const source = (wanted: string): string => {
      const { value, valueFrom } = variable(wanted)
      if (valueFrom) return `${valueFrom.secretKeyRef.name} ${valueFrom.secretKeyRef.key}`
      const mount = volumeMounts.find(({ mountPath }) => mountPath === dirname(value))
      const { secretName, items } = volumes.find(({ name }) => name === mount.name).secret
      const file = basename(value)
      return `${secretName} ${items ? items.find(({ path }) => path === file).key : file}`
    }
    return { replicas, args, variable, source }
  }
  const full = relayOf(
    ...EVERYTHING,
    'outbox.existingSecret=relay,outbox.database.urlKey=uri,outbox.database.caKey=root.pem',
  )
  const sources = {
    DATABASE_URL: 'db uri',
    PGSSLROOTCERT: 'db-ca root.pem',
    SLOTCAST_USER: 'relay username',
    SLOTCAST_PASSWORD_FILE: 'relay password',
    SLOTCAST_CACERT: 'tls ca.crt',
    SLOTCAST_KEY: 'tls tls.key',
  }
  for (const [name, source] of Object.entries(sources)) assert.equal(full.source(name), source)
  assert.deepEqual([full.replicas, full.variable('PGSSLMODE').value], [2, 'verify-full'])
  assert.equal(full.args.join(' '), 'outbox run --metrics [$(POD_IP)]:7502 --table shop.outbox')
  const least = relayOf(OUTBOX)
  assert.equal(least.source('SLOTCAST_PASSWORD_FILE'), 'slotcast password')
  for (const name of ['SLOTCAST_USER', 'PGSSLMODE']) assert.equal(least.variable(name), undefined)
})

test('the relay is off by default, and switching it on restarts no node', () => {
  const without = render('metrics.enabled=true')
  assert.ok(without.all.every(({ metadata }) => metadata.name !== 'slotcast-outbox'))
  const nodes = render(OUTBOX, 'outbox.existingSecret=relay').find('StatefulSet')
  assert.deepEqual(nodes, without.find('StatefulSet'))
})

test('Prometheus gets the alerts, and the labels that they need', () => {
  const { find } = render(...EVERYTHING)
  const alerts = parse(readFileSync(join(ROOT, 'cluster/monitoring/alerts.yaml'), 'utf8'))
  assert.deepEqual(find('PrometheusRule').spec, alerts)
  for (const job of ['slotcast', 'slotcast-backup', 'slotcast-outbox']) {
    const [{ relabelings }] = find('PodMonitor', job).spec.podMetricsEndpoints
    const labels = Object.fromEntries(relabelings.map(each => [each.targetLabel, each.replacement]))
    assert.deepEqual([labels.job, labels.cluster], [job, 'shop/slotcast'])
  }
})
