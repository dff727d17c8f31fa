// Nodes whose addresses a test chooses, and the command line.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { freePortBase } from '../../support/ports.ts'
import { until } from '../../support/until.ts'
import { SlotcastProcess } from '../slotcast-process.ts'

export const OFFSETS = { RESP: 0, GRPC: 100, ADMIN: 300 }
export const SECOND_PORT = 400
export const WAIT_MS = 60_000

/** The ports of a listener are `base` + an offset + the node's number. */
export type Side = { host: string; base: number }

export async function makeNodes(numbers: number[], shared: Record<string, string> = {}) {
  const directory = mkdtempSync(join(tmpdir(), 'slotcast-listeners-'))
  const usual = { host: '127.0.0.1', base: await freePortBase(numbers.length) }
  const named = { host: 'localhost', base: await freePortBase(numbers.length) }
  const running = new Map<number, SlotcastProcess>()
  const peer = (n: number) => `127.0.0.1:${usual.base + 200 + n}`
  const kill = async (n: number) => {
    running.get(n)?.child.kill('SIGKILL')
    await running.get(n)?.ended
    running.delete(n)
  }
  return {
    directory,
    usual,
    named,
    kill,
    start(n: number, own: Record<string, string> = {}) {
      const ports = Object.entries(OFFSETS).flatMap(([name, offset]) => [
        [`SLOTCAST_NODE_${name}_LISTEN`, `127.0.0.1:${usual.base + offset + n}`],
        [`SLOTCAST_NODE_${name}_LISTENERS`, `other=127.0.0.1:${named.base + offset + n}`],
        [
          `SLOTCAST_NODE_${name}_ADVERTISED_LISTENERS`,
          `other=localhost:${named.base + offset + n}`,
        ],
      ])
      const environment = {
        SLOTCAST_NODE_ID: `n${n}`,
        SLOTCAST_NODE_DATA_DIR: join(directory, `n${n}`),
        SLOTCAST_NODE_PEER_LISTEN: peer(n),
        SLOTCAST_NODE_SEEDS: numbers.map(each => `n${each}=${peer(each)}`).join(),
        SLOTCAST_CLUSTER_STORAGE_SEGMENT_BYTES: '8mb',
        ...Object.fromEntries(ports),
      }
      running.set(n, new SlotcastProcess(['node'], { ...environment, ...shared, ...own }))
    },
    async ready() {
      for (const n of running.keys()) {
        const url = `http://127.0.0.1:${named.base + OFFSETS.ADMIN + n}/readyz`
        const isReady = async () => {
          const response = await fetch(url).catch(() => null)
          return response?.ok === true && !/no leader/.test(await response.text())
        }
        await until(isReady, `n${n} is ready`, WAIT_MS, 50)
      }
    },
    async [Symbol.asyncDispose]() {
      for (const n of [...running.keys()]) await kill(n)
      rmSync(directory, { recursive: true })
    },
  }
}

export async function runTool(args: string[], environment = {}) {
  const tool = new SlotcastProcess(args, environment)
  const { code } = await tool.ended
  return { code, output: tool.lines.join('\n') }
}
