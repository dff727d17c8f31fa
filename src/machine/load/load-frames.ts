// The frames of a snapshot for a load. A shard that has never had one has none.
//
//   LOAD      varint id, attempt, u8 phase, u8 hasSlots, flaw, varint puts, bytes, loaded, kept,
//             varint count, the payload of an OFFSET x count
//   LOAD_KEY  u32 seed, the KEY of the open key        (frames.ts, with its head)
//   LOAD_PART one of its later frames

import { assert } from '../../base/assert.ts'
import { type Reader, Writer } from '../../base/bytes.ts'
import { allFrames, type Frames, framesOf } from '../encoding/frames.ts'
import type { ExtentTable } from '../stream/extents/extent-table.ts'
import { readPosition, writePosition } from './frames.ts'
import { OpenKey } from './open-key.ts'
import { LOAD_PHASES, type LoadState } from './shard-load.ts'

const LOAD = 15
const LOAD_KEY = 16
const LOAD_PART = 17

export function isLoadFrame(type: number): boolean {
  return type >= LOAD && type <= LOAD_PART
}

export function cutLoad(state: Readonly<LoadState>): Frames {
  if (state.id === 0) return allFrames([])
  return allFrames([framesOf(LOAD, [headOf(state)]), ...cutOpenKey(state.open)])
}

function headOf(state: Readonly<LoadState>): Buffer {
  const writer = new Writer()
  writer.varint(state.id)
  writer.varint(state.attempt)
  writer.u8(LOAD_PHASES.indexOf(state.phase))
  writer.u8(Number(state.hasSlots))
  writer.latin1(state.flaw)
  for (const count of [state.puts, state.bytes, state.loaded, state.kept, state.positions.size])
    writer.varint(count)
  for (const [source, position] of state.positions) writePosition(writer, source, position)
  return writer.take()
}

function cutOpenKey(open: OpenKey | null): Frames[] {
  if (open === null) return []
  const writer = new Writer()
  writer.u32(open.seed)
  writer.raw(open.keyFrame)
  return [framesOf(LOAD_KEY, [writer.take()]), open.cut(LOAD_PART)]
}

export function readLoad(
  state: LoadState,
  type: number,
  reader: Reader,
  extents: ExtentTable,
): void {
  if (type === LOAD) readHead(state, reader)
  else if (type === LOAD_KEY) {
    const seed = reader.u32()
    const open = OpenKey.of(reader.raw(reader.left), seed)
    assert(typeof open !== 'string', () => `a snapshot has a valid open key: ${open}`)
    state.open = open
  } else {
    const flaw = state.open?.add(reader.raw(reader.left), extents)
    assert(flaw === null, () => `a snapshot has a valid open key: ${flaw}`)
  }
}

function readHead(state: LoadState, reader: Reader): void {
  state.id = reader.count()
  state.attempt = reader.count()
  const phase = LOAD_PHASES[reader.u8()]
  assert(phase !== undefined, 'the phase of a load is known')
  state.phase = phase
  state.hasSlots = reader.u8() === 1
  state.flaw = reader.latin1()
  state.puts = reader.count()
  state.bytes = reader.count()
  state.loaded = reader.count()
  state.kept = reader.count()
  for (let left = reader.count(); left > 0; left -= 1) {
    const [source, position] = readPosition(reader)
    state.positions.set(source, position)
  }
}
