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
import { NO_EARLIER_BUILD, RELEASE_0_5 } from '../../support/earlier-build.ts'
import { ONLY_FULL, variants } from '../../support/full.ts'
import { HELM, HELM_MISSING, KUBECTL } from '../../support/helm.ts'

const ROOT = join(import.meta.dirname, '../../..')
const CHART = join(ROOT, 'cluster/chart')
/** Of kubernetes-validate, from PyPI. It has the schemas in it. */
const VERSION = '1.37.0'
const VALIDATOR = join(ROOT, `.tmp/kubernetes-validate-${VERSION}`)
const { SLOTCAST_PYTHON: PYTHON = 'python3' } = process.env
const OUTBOX = 'outbox.enabled=true,outbox.database.existingSecret=db'
const ALL_PODS = `${OUTBOX},noSlots.enabled=true,backup.enabled=true,backup.store=s3://acme/broker`
const EVERYTHING = [
  'zones.source=machine,zones.required=true,podServices=4,outbox.database.certificateSecret=db-login',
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

function helm(command: string[], values: string[], chart = CHART) {
  const image = values.some(value => value.startsWith('image')) ? [] : ['image=slotcast:1']
  const flags = [...image, ...values].flatMap(value => ['--set', value])
  const rules = `metrics.rules=${ROOT}/cluster/monitoring/alerts.yaml`
  const args = [...command, chart, '-n', 'shop', '--kube-version', '1.34.0', '--set-file', rules]
  return spawnSync(HELM, [...args, ...flags], { encoding: 'utf8' })
}

function render(...values: string[]) {
  const { status, stdout, stderr } = helm(['template', 'slotcast'], values)
  assert.equal(status, 0, stderr)
  return objectsOf(stdout)
}

/** Renders the values of a file, whose numbers Helm reads as floats. */
function renderFile(yaml: string) {
  const file = join(scratch, 'values.yaml')
  writeFileSync(file, yaml)
  return helm(['template', 'slotcast', '--values', file], ['imagePullPolicy=Never'])
}

/** The pod of each kind, by the path of its section in the values. */
function podsOf({ find }: ReturnType<typeof objectsOf>) {
  const of = (name: string) => find('Deployment', `slotcast-${name}`).spec.template
  return {
    '': find('StatefulSet').spec.template,
    'backup.': of('backup'),
    'outbox.': of('outbox'),
    'noSlots.proxy.': of('proxy'),
    'test.': find('Pod', 'slotcast-test'),
  }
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
    'zones.source=node': /source.*must be one of/,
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
    PGSSLCERT: 'db-login tls.crt',
    PGSSLKEY: 'db-login tls.key',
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
  for (const name of ['SLOTCAST_USER', 'PGSSLMODE', 'PGSSLCERT'])
    assert.equal(least.variable(name), undefined)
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

test('the version that Flux gives the chart makes valid labels, however long it is', () => {
  const labels = {
    '1.2.3+4fda46fd8c4e': 'slotcast-1.2.3_4fda46fd8c4e',
    [`1.2.3-${'x'.repeat(47)}+4fda46fd8c4e`]: `slotcast-1.2.3-${'x'.repeat(47)}`,
  }
  for (const [version, label] of Object.entries(labels)) {
    execFileSync(HELM, ['package', CHART, '--version', version, '--destination', scratch])
    const chart = join(scratch, `slotcast-${version}.tgz`)
    const { all } = objectsOf(helm(['template', 'slotcast'], EVERYTHING, chart).stdout)
    const found = new Set(all.flatMap(({ metadata }) => metadata.labels['helm.sh/chart'] ?? []))
    assert.deepEqual([...found], [label])
  }
})

test('the numbers of a file keep their digits, and neither form of the image gives a warning', () => {
  const outbox =
    'outbox: { enabled: true, database: { existingSecret: db }, args: [--n, 20000000] }'
  const images = {
    '{ repository: r/s, tag: 20270104 }': 'r/s:20270104',
    '{ repository: r/s, tag: "1.10" }': 'r/s:1.10',
    '{ repository: r/s }': `r/s:${parse(readFileSync(join(CHART, 'Chart.yaml'), 'utf8')).appVersion}`,
    'r/s:1': 'r/s:1',
  }
  for (const [value, image] of Object.entries(images)) {
    const { stdout, stderr } = renderFile(`image: ${value}\n${outbox}`)
    const [relay] = objectsOf(stdout).find('Deployment', 'slotcast-outbox').spec.template.spec
      .containers
    assert.deepEqual([relay.image, relay.args.at(-1), stderr], [image, '20000000', ''])
  }
  for (const tag of ['1.10', '1234e56'])
    assert.match(renderFile(`image: { repository: r/s, tag: ${tag} }`).stderr, /image\/tag/)
})

test('Argo CD keeps the Services that a smaller cluster would not have', () => {
  const services = (replicas: number) =>
    render(`replicas=${replicas}`).all.filter(({ kind }) => kind === 'Service')
  const staying = services(3).map(({ metadata }) => metadata.name)
  for (const { metadata } of services(9)) {
    const option = metadata.annotations?.['argocd.argoproj.io/sync-options']
    assert.equal(option, staying.includes(metadata.name) ? undefined : 'Prune=false', metadata.name)
  }
})

test('all pods follow podSecurityContext, and on OpenShift none names a user or a group', () => {
  for (const { spec } of Object.values(podsOf(render(ALL_PODS, 'podSecurityContext.runAsUser=7'))))
    assert.equal(spec.securityContext.runAsUser, 7)
  const objects = render(ALL_PODS, 'openShift=true')
  assert.doesNotMatch(JSON.stringify(objects.all), /"(runAsUser|runAsGroup|fsGroup)"/)
  for (const { spec } of Object.values(podsOf(objects)))
    assert.equal(spec.securityContext.runAsNonRoot, true)
})

test('each kind of pod gets its own labels, annotations, variables and volumes, and keeps its name', () => {
  const before = podsOf(render(ALL_PODS))
  const values = Object.keys(before).flatMap((path, i) =>
    [
      `podLabels.own=v${i}`,
      'podLabels.app\\.kubernetes\\.io/name=other',
      `podAnnotations.own=v${i}`,
      `extraEnv[0].name=v${i}`,
      `extraVolumes[0].name=v${i}`,
      `extraVolumeMounts[0].name=v${i}`,
    ].map(value => path + value),
  )
  const expected = Object.values(before).map(({ metadata, spec }, i) => {
    const own = `v${i}`
    const [{ env, volumeMounts }] = spec.containers
    for (const list of [env, volumeMounts, spec.volumes]) list.push({ name: own })
    const [labels, annotations] = [metadata.labels, metadata.annotations].map(had => ({
      ...had,
      own,
    }))
    return { metadata: { ...metadata, labels, annotations }, spec }
  })
  const pods = Object.values(podsOf(render(ALL_PODS, ...values)))
  assert.deepEqual(
    pods.map(({ metadata, spec }) => ({ metadata, spec })),
    expected,
  )
})

test('a node gets the zone of its pod, and may read its machine only if the values say so', () => {
  const facts = (...values: string[]) => {
    const { all, pod } = render(...values)
    const names = pod.containers[0].env
      .map(({ name }) => name)
      .filter(name => /ZONE|MACHINE/.test(name))
    const wide = all.filter(({ metadata }) => !metadata.namespace).map(({ kind }) => kind)
    return [...names, ...wide, pod.topologySpreadConstraints[1].minDomains ?? 'any'].join(' ')
  }
  assert.equal(facts(), 'POD_ZONE any')
  assert.equal(
    facts('zones.source=machine,zones.required=true'),
    'POD_ZONE POD_MACHINE ClusterRole ClusterRoleBinding 3',
  )
  assert.equal(facts('zones.source=none'), 'any')
  assert.equal(facts('zones.source=machine,development=true'), 'any')
})

const released = spawnSync('git', ['archive', RELEASE_0_5.commit, 'cluster/chart'], { cwd: ROOT })

anyTest(
  'the values of 0.5 render as --reuse-values passes them, and no field changes that Kubernetes fixes',
  { skip: HELM_MISSING || (released.status !== 0 && NO_EARLIER_BUILD) },
  () => {
    execFileSync('tar', ['-x', '-C', scratch], { input: released.stdout })
    const [earlier, present] = [join(scratch, 'cluster/chart'), join(scratch, 'chart')]
    cpSync(join(earlier, 'values.yaml'), join(present, 'values.yaml'))
    const [before, now] = [earlier, present].map(chart => {
      const { status, stdout, stderr } = helm(['template', 'slotcast'], [ALL_PODS], chart)
      assert.equal(status, 0, stderr)
      return objectsOf(stdout).all
    })
    assert.deepEqual(now, render(ALL_PODS).all)
    const fixed = ({ kind, metadata, spec: { template: _, ...spec } = { template: null } }) =>
      kind === 'Pod' ? [] : [kind, metadata.name, spec]
    assert.deepEqual(now.map(fixed), before.map(fixed))
  },
)
