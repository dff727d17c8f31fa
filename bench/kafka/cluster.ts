// Three nodes of Kafka, each both broker and controller, and the JVM that loads them.

import { createHash } from 'node:crypto'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { freePortBase } from '../../test/support/ports.ts'
import { VALUE_BYTES } from '../bench-context.ts'
import { NODES } from '../cluster.ts'
import { downloaded } from '../downloads.ts'
import { Driver } from '../driver.ts'
import { listens, run, Service } from '../processes.ts'

const POM = join(import.meta.dirname, 'pom.xml')
const START_SECONDS = 180
const CLUSTER_ID = 'c2xvdGNhc3QtYmVuY2htaw'
const CONTROLLER_OFFSET = 100
const QUIET = '-Dorg.slf4j.simpleLogger.defaultLogLevel=error'
/** Kafka's own start script has these flags. */
const SERVER_FLAGS = [
  ...['-Xms1G', '-Xmx1G', '-XX:+UseG1GC', '-XX:MaxGCPauseMillis=20'],
  ...['-XX:InitiatingHeapOccupancyPercent=35', '-XX:MaxInlineLevel=15'],
]

export class KafkaCluster {
  /** Runs Loads.java. */
  readonly driver: Driver
  readonly #nodes: readonly Service[]

  private constructor(nodes: readonly Service[], driver: Driver) {
    this.#nodes = nodes
    this.driver = driver
  }

  static async start(directory: string): Promise<KafkaCluster> {
    const java = [QUIET, '-cp', join(await jars(), '*')]
    const base = await freePortBase(NODES)
    const numbers = Array.from({ length: NODES }, (_, i) => i + 1)
    const start = async (node: number): Promise<Service> => {
      const file = configure(join(directory, `kafka-${node}`), base, node, numbers)
      const format = ['format', '--cluster-id', CLUSTER_ID, '--config', file]
      await run('java', ['-XX:TieredStopAtLevel=1', ...java, 'kafka.tools.StorageTool', ...format])
      return new Service(`Kafka ${node}`, 'java', [...SERVER_FLAGS, ...java, 'kafka.Kafka', file])
    }
    const nodes = await Promise.all(numbers.map(start))
    for (const [i, node] of nodes.entries())
      await node.until(() => listens(base + i + 1), START_SECONDS)
    const load = [join(import.meta.dirname, 'Loads.java'), `127.0.0.1:${base + 1}`]
    const command = ['java', ...java, ...load, String(NODES), String(VALUE_BYTES)]
    return new KafkaCluster(nodes, new Driver('the load on Kafka', command))
  }

  pids(): number[] {
    return this.#nodes.map(({ pid }) => pid)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.driver[Symbol.dispose]()
    // An orderly stop would wait for a quorum that is stopping too.
    await Promise.all(this.#nodes.map(node => node.stop('SIGKILL')))
  }
}

function jars(): Promise<string> {
  const digest = createHash('sha256').update(readFileSync(POM)).digest('hex').slice(0, 8)
  const copy = ['--quiet', '--batch-mode', '--file', POM, 'dependency:copy-dependencies']
  return downloaded(`kafka-${digest}`, folder =>
    run('mvn', [...copy, `-DoutputDirectory=${folder}`]),
  )
}

/** @returns the path of the node's settings */
function configure(home: string, base: number, node: number, all: readonly number[]): string {
  const controller = (each: number): string => `127.0.0.1:${base + CONTROLLER_OFFSET + each}`
  const settings = {
    'process.roles': 'broker,controller',
    'node.id': node,
    'controller.quorum.voters': all.map(each => `${each}@${controller(each)}`).join(),
    'controller.listener.names': 'CONTROLLER',
    listeners: `PLAINTEXT://127.0.0.1:${base + node},CONTROLLER://${controller(node)}`,
    'log.dirs': join(home, 'data'),
    // One group uses one partition of each internal topic. The other 49 would only slow the start.
    'offsets.topic.num.partitions': 1,
    'share.coordinator.state.topic.num.partitions': 1,
  }
  const lines = Object.entries(settings).map(([name, value]) => `${name}=${value}\n`)
  const file = join(home, 'server.properties')
  mkdirSync(home, { recursive: true })
  writeFileSync(file, lines.join(''))
  return file
}
