// Samples of the stacks of running processes, with the kernel's frames, by Linux' `perf`.

import { spawn } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { SourceMap } from 'node:module'
import { join, relative } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { Service } from '../processes.ts'

/** Makes Node.js tell `perf` the names of JavaScript functions. */
export const NAMING_FLAGS = '--perf-basic-prof --interpreted-frames-native-stack'
const ROOT = join(import.meta.dirname, '../..')
const SAMPLES_A_SECOND = 1_999
const START_SECONDS = 10
const CODE_ALIGNMENT = 32

export type Frame = {
  readonly name: string
  /** For JavaScript: a path in the checkout, or a module of Node.js. Otherwise `kernel`, `wasm` or `native`. */
  readonly source: string
}

/** The running function is the first of `stack`. */
export type Sample = { readonly pid: number; readonly thread: string; readonly stack: Frame[] }

/** Samples while `work` runs. Sampling the cores disturbs less than sampling the processes, but needs root. */
export async function record<T>(file: string, work: () => Promise<T>): Promise<T> {
  const flags = `record -a -g -N -B -e cpu-clock -F ${SAMPLES_A_SECOND} -D 1 -o`.split(' ')
  const perf = new Service('perf', 'perf', [...flags, file])
  await perf.until(() => perf.output.includes('Events enabled'), START_SECONDS)
  try {
    return await work()
  } finally {
    await perf.stop('SIGINT')
  }
}

export async function* samplesOf(file: string, pids: readonly number[]): AsyncGenerator<Sample> {
  for (const pid of pids) dropFreedCode(`/tmp/perf-${pid}.map`)
  const flags = ['--no-inline', '-F', 'comm,pid,ip,sym,dso', `--pid=${pids.join()}`]
  const perf = spawn('perf', ['script', '-i', file, ...flags], {
    stdio: ['ignore', 'pipe', 'ignore'],
  })
  const frames = new Map<string, Frame>()
  let sample: Sample | null = null
  for await (const line of createInterface({ input: perf.stdout })) {
    if (line === '') {
      if (sample !== null) yield sample
      sample = null
    } else if (sample === null) {
      const [, thread = '', pid] = /^(.*?) +(\d+) *$/.exec(line) ?? []
      sample = { pid: Number(pid), thread, stack: [] }
    } else {
      const text = line.replace(/^\s*\w+ /, '')
      if (!frames.has(text)) frames.set(text, frameOf(text))
      sample.stack.push(frames.get(text) as Frame)
    }
  }
}

/** V8 puts new code where freed code was, and `perf` would take the name of either. */
function dropFreedCode(path: string): void {
  const taken = new Set<number>()
  const lines = readFileSync(path, 'latin1').split('\n').reverse()
  const live = lines.filter(line => {
    const [start = 0, size = 0] = line.split(' ', 2).map(hex => Number.parseInt(hex, 16))
    const first = Math.floor(start / CODE_ALIGNMENT)
    const units = Array.from({ length: size / CODE_ALIGNMENT }, (_, i) => first + i)
    const isLive = units.every(unit => !taken.has(unit))
    for (const unit of units) taken.add(unit)
    return isLive
  })
  writeFileSync(path, live.reverse().join('\n'), 'latin1')
}

/** @param text such as `JS:*step file:///src/raft/step.ts:12:3 (/tmp/perf-7.map)` */
function frameOf(text: string): Frame {
  const [, symbol = '', file = ''] = /^(.*) \((.*)\)$/.exec(text) ?? []
  if (file.includes('kernel')) return { name: symbol, source: 'kernel' }
  const found = /^JS:[~^+*']*(.*?) ?((?:file|node):\S+?):(\d+):(\d+)$/.exec(symbol)
  if (found === null) return { name: symbol, source: symbol.startsWith('JS:') ? 'wasm' : 'native' }
  const [, name = '', url = '', line, column] = found
  if (url.startsWith('node:')) return { name, source: url }
  return {
    name,
    source: relative(ROOT, fileURLToPath(originOf(url, Number(line), Number(column)))),
  }
}

const sourceMaps = new Map<string, SourceMap>()

function originOf(url: string, line: number, column: number): URL {
  if (!url.includes('/dist/program/')) return new URL(url)
  if (!sourceMaps.has(url))
    sourceMaps.set(url, new SourceMap(JSON.parse(readFileSync(new URL(`${url}.map`), 'utf8'))))
  const origin = sourceMaps.get(url)?.findOrigin(line, column) ?? {}
  return new URL('fileName' in origin ? String(origin.fileName) : url, url)
}
