// One trace runs from a request through jobs in several languages, and reaches a collector by OTLP.
//
// Each program takes `ADDRESS QUEUE [NEXT]`, and works QUEUE. Its handler opens the span `inside`, fails its first delivery
// if the data's `failIn` names its language, and otherwise adds the data to NEXT. For a line of JSON on its input it adds
// that to NEXT within the span `request`. It prints `ready`, `handled` and `added`, and ends with its input.

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { LocalCluster, PATIENT } from '../../chaos/cluster.ts'
import { fullTest } from '../../support/full.ts'
import { OtlpReceiver, type Span } from '../../support/otlp-receiver.ts'
import { until } from '../../support/until.ts'
import * as go from './languages/go.ts'
import * as java from './languages/java.ts'
import * as python from './languages/python.ts'
import * as typescript from './languages/typescript.ts'

const WAIT_MS = 90_000
const KINDS = ['', 'internal', 'server', 'client', 'producer', 'consumer']
const CHAIN = Object.entries({ typescript, python, java, go })
const skip = python.python.missing() || java.java.missing() || go.go.missing()

function start(name: string, [file, ...args]: string[], collector: string) {
  const env = { ...process.env, OTEL_EXPORTER_OTLP_ENDPOINT: collector }
  const child = spawn(file, args, { env })
  const program = { name, child, output: '', log: '', until: printed }
  child.stdin.on('error', () => {})
  child.stdout.on('data', text => (program.output += text))
  child.stderr.on('data', text => (program.log += text))
  function printed(line: string): Promise<void> {
    const holds = () => {
      assert.equal(child.exitCode, null, `${name} has ended: ${program.log}`)
      return program.output.split('\n').includes(line)
    }
    return until(holds, `${name} prints ${line}`, WAIT_MS, 20)
  }
  return program
}

/** Makes a line for the span and for each of its descendants. */
function treeOf(span: Span, all: readonly Span[], depth = 0): string[] {
  const children = all
    .filter(({ parentId, traceId }) => parentId === span.spanId && traceId === span.traceId)
    .sort(
      (a, b) =>
        a.name.localeCompare(b.name) ||
        Number(a.attributes['slotcast.delivery']) - Number(b.attributes['slotcast.delivery']),
    )
  const words = [span.resource['service.name'], KINDS[span.kind], span.name]
  const line = ' '.repeat(depth) + words.join(' ') + (span.isFailed ? ' FAILED' : '')
  return [line, ...children.flatMap(child => treeOf(child, all, depth + 1))]
}

/** Sends one request through the chain. */
async function collect(): Promise<OtlpReceiver> {
  const commands = CHAIN.map(([, language]) => language.tracesCommand())
  const receiver = new OtlpReceiver()
  const collector = await receiver.listen()
  const run = async (cluster: LocalCluster): Promise<void> => {
    // A second program in TypeScript ends the chain.
    const queues = [
      ['unused', 'python'],
      ['python', 'java'],
      ['java', 'go'],
      ['go', 'last'],
      ['last'],
    ]
    const programs = queues.map((words, i) =>
      start(CHAIN[i % 4][0], [...commands[i % 4], cluster.grpcAddress(1), ...words], collector),
    )
    try {
      for (const program of programs) await program.until('ready')
      programs[0].child.stdin.write(`${JSON.stringify({ failIn: CHAIN.map(([name]) => name) })}\n`)
      await programs[0].until('added')
      for (const program of programs.slice(1)) await program.until('handled')
      for (const { child } of programs) child.stdin.end()
      await until(() => programs.every(({ child }) => child.exitCode !== null), 'all end', WAIT_MS)
      for (const { name, child, log } of programs)
        assert.equal(child.exitCode, 0, `${name}: ${log}`)
      for (const { log } of programs.slice(1))
        assert.match(
          log,
          /cannot charge[\s\S]*connection reset|connection reset[\s\S]*cannot charge/,
        )
    } finally {
      for (const { child } of programs) child.kill('SIGKILL')
    }
  }
  await LocalCluster.run({ nodes: 1, settings: PATIENT }, run).finally(() => receiver.close())
  return receiver
}

fullTest('one trace runs through jobs in four languages, across retries', { skip }, async () => {
  const { spans, raw } = await collect()
  const roots = spans.filter(({ parentId }) => parentId === '')
  assert.deepEqual(
    roots.flatMap(root => treeOf(root, spans)),
    [
      'typescript internal request',
      ' typescript producer send python',
      '  python consumer process python FAILED',
      '   python internal inside',
      '  python consumer process python',
      '   python internal inside',
      '   python producer send java',
      '    java consumer process java FAILED',
      '     java internal inside',
      '    java consumer process java',
      '     java internal inside',
      '     java producer send go',
      '      go consumer process go FAILED',
      '       go internal inside',
      '      go consumer process go',
      '       go internal inside',
      '       go producer send last',
      '        typescript consumer process last FAILED',
      '         typescript internal inside',
      '        typescript consumer process last',
      '         typescript internal inside',
    ],
  )
  for (const { name, attributes, isFailed, parentId } of spans.filter(({ kind }) => kind > 1)) {
    const [operation, queue] = name.split(' ')
    const names = ['system', 'destination.name', 'operation.name', 'operation.type']
    assert.deepEqual(
      names.map(each => attributes[`messaging.${each}`]),
      ['slotcast', queue, operation, operation],
    )
    if (operation === 'send') continue
    const sent = spans.find(({ spanId }) => spanId === parentId)
    assert.match(`${attributes['messaging.message.id']}`, /^\d+-\d+$/)
    assert.equal(attributes['messaging.message.id'], sent.attributes['messaging.message.id'])
    assert.equal(attributes['messaging.consumer.group.name'], 'workers')
    assert.deepEqual(
      [attributes['slotcast.delivery'], 'error.type' in attributes],
      isFailed ? [1, true] : [2, false],
    )
  }
  assert.doesNotMatch(raw, /failIn/, 'no span has the data')
})
