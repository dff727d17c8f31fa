// The rows of the ledger, and to which of them a sample belongs.

import type { Frame, Sample } from './samples.ts'

/** Parts of the program by their sources. The floor's files count for the parts whose job they do. */
const BY_SOURCE: readonly (readonly [part: string, sources: RegExp])[] = [
  ['HTTP/2 of Node.js', /^node:internal\/http2/],
  ['decoding and encoding for clients', /^src\/server\/(?!grpc\/call|grpc-conn)/],
  ['admission, routing, replies, statistics', /^src\/broker\//],
  ['batches and the turn', /^src\/(replica|node|control)\/|^bench\/floor\/main/],
  ['Raft', /^src\/raft\//],
  ['envelopes and gRPC messages', /^src\/(transport|grpc|server)\/|^bench\/floor\/link/],
  ['log records and snapshots', /^src\/storage\/|^src\/machine\/snapshot|^bench\/floor\/log/],
  ['Lua', /^wasm$/],
  ['between Lua and commands', /^src\/machine\/(lua|scripts|undo)\//],
  ['applying commands', /^src\/(machine|topology)\/|^bench\/floor\/commands/],
]
const SOCKETS = 'kernel: sockets'
const WAKING = 'kernel: waiting and waking'
const DISK = 'kernel and thread pool: disk'
const MEMORY = 'memory: collector, allocator, page faults'
const COMPILER = 'compiler'
const LOOP = 'event loop and streams of Node.js'

export const PARTS = [
  ...BY_SOURCE.map(([part]) => part),
  LOOP,
  MEMORY,
  COMPILER,
  SOCKETS,
  WAKING,
  DISK,
]

const COLLECTING =
  /Heap::|Scaveng|Marking|Sweep|MarkCompact|malloc|free|page_fault|mmap|munmap|madvise|brk$/
const COMPILING = /[cC]ompil|[mM]aglev|Deoptimiz/

export function partOf({ thread, stack }: Sample): string {
  if (thread.startsWith('libuv')) return DISK
  const inKernel = stack.filter(({ source }) => source === 'kernel')
  if (inKernel.some(({ name }) => /^(sock|tcp|inet)_/.test(name))) return SOCKETS
  if (inKernel.some(({ name }) => /^(blk|virtblk|ext4|iomap)_/.test(name))) return DISK
  for (const frame of stack) {
    const part = partOfFrame(frame, inKernel.length > 0)
    if (part !== null) return part
  }
  return inKernel.length > 0 ? WAKING : LOOP
}

/** @returns null: it works for its caller */
function partOfFrame({ name, source }: Frame, isInKernel: boolean): string | null {
  if (source === 'native' || source === 'kernel') {
    if (COLLECTING.test(name)) return MEMORY
    if (COMPILING.test(name) && !name.startsWith('Builtin')) return COMPILER
    if (/syscall_64/.test(name) && isInKernel) return WAKING
    return /nghttp2|Http2/.test(name) ? 'HTTP/2 of Node.js' : null
  }
  if (/^node:(net|internal\/(stream|timers|process))/.test(source)) return LOOP
  return BY_SOURCE.find(([, sources]) => sources.test(source))?.[0] ?? null
}
