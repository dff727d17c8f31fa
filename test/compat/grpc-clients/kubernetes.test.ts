// The files of cluster/kubernetes: valid by the schemas of Kubernetes, and a configuration that nodes accept.

import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { parse, parseAllDocuments } from 'yaml'
import { parseAddresses } from '../../../src/cli/ctl/target.ts'
import { type NodeConfig, readConfig } from '../../../src/config/config.ts'
import { refuseExposedStart } from '../../../src/config/exposure.ts'

const ROOT = join(import.meta.dirname, '../../..')
const FOLDER = join(ROOT, 'cluster/kubernetes')
/** Of kubernetes-validate, from PyPI. It has the schemas in it. */
const VERSION = '1.37.0'
const VALIDATOR = join(ROOT, `.tmp/kubernetes-validate-${VERSION}`)
const { SLOTCAST_PYTHON: PYTHON = '/usr/bin/python3' } = process.env

const scratch = mkdtempSync(join(tmpdir(), 'slotcast-kubernetes-'))
after(() => rmSync(scratch, { recursive: true }))
execFileSync(join(ROOT, 'cluster/make-secrets'), [scratch])

const read = (name: string): string => readFileSync(join(FOLDER, name), 'utf8')
const kustomization = parse(read('kustomization.yaml'))
const text: string = [...kustomization.resources, 'backup.yaml'].map(read).join('---\n')
const objects = parseAllDocuments(text).map(document => document.toJS())
const find = (kind: string, name = 'slotcast') =>
  objects.find(each => each.kind === kind && each.metadata.name === name)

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

function configOf(
  ordinal: number,
  founders: string = find('ConfigMap').data.founders,
  more = {},
): NodeConfig {
  const env = { ...more, POD: `slotcast-${ordinal}`, NAMESPACE: 'shop', FOUNDERS: founders }
  const print = [process.execPath, '-p', 'JSON.stringify(process.env)']
  const printed = execFileSync(join(FOLDER, 'start'), print, { env, encoding: 'utf8' })
  const shared = find('ConfigMap').data['slotcast.yaml'].replaceAll(
    '/etc/slotcast/secrets',
    scratch,
  )
  const { config } = readConfig([{ file: 'slotcast.yaml', text: shared }], JSON.parse(printed))
  refuseExposedStart(config)
  return config
}

test('all objects are valid, and a misspelt field would not be', {
  skip: !hasValidator() && 'pip does not get kubernetes-validate',
}, () => {
  const { status, output } = validate(text)
  assert.equal(status, 0, output)
  assert.equal(output.match(/passed for resource/g)?.length, objects.length, output)
  const misspelt = validate(read('stateful-set.yaml').replace('preStop:', 'prestop:'))
  assert.notEqual(misspelt.status, 0)
  assert.match(misspelt.output, /prestop/)
})

test('the first pods found the cluster, and later ones join it', () => {
  const { serviceName, replicas, template } = find('StatefulSet').spec
  const founders = Array.from({ length: replicas }, (_, i) => configOf(i).node)
  const seeds = founders.map(({ id, name, peer }) => ({ id, name, ...peer.advertise }))
  for (const [i, node] of founders.entries()) {
    assert.deepEqual([node.seeds, node.join], [seeds, undefined])
    assert.equal(node.resp.advertise.host, `slotcast-${i}.${serviceName}.shop.svc`)
  }
  const [{ port }] = find('Service', 'slotcast-join').spec.ports
  for (const { node, cluster } of [configOf(replicas), configOf(0, '0')]) {
    assert.deepEqual(node.join?.addresses, [{ host: 'slotcast-join.shop.svc', port }])
    assert.deepEqual([node.id, cluster.joinToken?.length], [0, 32])
    const servers = { resp: node.resp, grpc: node.grpc, peer: node.peer, http: node.admin }
    const ports = Object.entries(servers).map(([name, server]) => ({
      name,
      containerPort: server.listen.port,
    }))
    assert.deepEqual(template.spec.containers[0].ports, ports)
  }
})

test('cluster/no-slots adds valid objects, and its nodes have no slots', {
  skip: !hasValidator() && 'pip does not get kubernetes-validate',
}, () => {
  const proxy = read('../no-slots/proxy.yaml')
  const { status, output } = validate(proxy)
  assert.equal(status, 0, output)
  const [{ patch }] = parse(read('../no-slots/kustomization.yaml')).patches
  const [{ env }] = parse(patch).spec.template.spec.containers
  const more = Object.fromEntries(
    env.map((each: { name: string; value: string }) => [each.name, each.value]),
  )
  for (const ordinal of [0, 1, 2]) {
    const { node, cluster } = configOf(ordinal, '3', more)
    assert.deepEqual([cluster.mode, cluster.replicasPerShard], ['no-slots', 3])
    const { host, port } = node.resp.advertise
    assert.ok(proxy.includes(`${host.replace('shop', '$(NAMESPACE)')}.cluster.local:${port}`))
  }
  assert.equal(configOf(3, '3', more).cluster.mode, 'no-slots')
})

test('the backup agent is optional, as confined as a node, and knows the founders', () => {
  assert.ok(!kustomization.resources.includes('backup.yaml'))
  const [agent, node] = [find('Deployment', 'slotcast-backup'), find('StatefulSet')].map(
    ({ spec: { template } }) => ({ ...template.spec, ...template.metadata }),
  )
  // Otherwise services would send clients to it.
  assert.notDeepEqual(agent.labels, node.labels)
  for (const field of ['securityContext', 'automountServiceAccountToken', 'enableServiceLinks'])
    assert.deepEqual(agent[field], node[field], field)
  const [{ securityContext, env }] = agent.containers
  assert.deepEqual(securityContext, node.containers[0].securityContext)
  const { value } = env.find(({ name }: { name: string }) => name === 'SLOTCAST_ADDRESS')
  const { seeds = [], grpc } = configOf(0).node
  assert.deepEqual(
    parseAddresses(value.replaceAll('$(NAMESPACE)', 'shop')),
    seeds.map(({ host }) => `${host}:${grpc.advertise.port}`),
  )
})

test('the secret has each file that the objects name', () => {
  assert.deepEqual(
    new Set(text.match(/secrets\/[\w-]+/g)),
    new Set(kustomization.secretGenerator[0].files),
  )
})

test('cluster/external leads each load balancer to a listener that advertises it', () => {
  const yaml = read('../external/services.yaml')
  if (hasValidator()) assert.equal(validate(yaml).status, 0)
  const services = parseAllDocuments(yaml).map(document => document.toJS())
  assert.equal(services.length, find('StatefulSet').spec.replicas)
  const [{ patch }] = parse(read('../external/kustomization.yaml')).patches
  const [{ name, value }] = parse(patch).spec.template.spec.containers[0].env
  for (const [i, { spec }] of services.entries()) {
    const { listeners, ...inside } = configOf(i, '3', { [name]: value }).node
    assert.deepEqual(inside, configOf(i).node)
    const host = `${spec.selector['statefulset.kubernetes.io/pod-name']}.${value}`
    assert.deepEqual(
      listeners?.map(({ listen, advertise }) => [advertise.host, advertise.port, listen.port]),
      spec.ports.map((each: { port: number; targetPort: number }) => [
        host,
        each.port,
        each.targetPort,
      ]),
    )
  }
})
