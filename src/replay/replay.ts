// Builds the state of a shard outside a node, from a snapshot and entries: for `recover`, `verify` and backups.

import { OperationalError } from '../base/errors.ts'
import type { Index, Term } from '../base/types.ts'
import { replayPorts } from '../broker/scripts/replay-ports.ts'
import { setKeySecret } from '../machine/keys/key-settings.ts'
import { Machine } from '../machine/machine.ts'
import type { ScriptPorts } from '../machine/scripts/ports.ts'
import { ReplayFiles } from '../machine/stream/extents/replay-files.ts'
import type { StateMachine } from '../replica/ports.ts'
import { luaPort } from '../system/lua.ts'
import { systemRandom } from '../system/ports.ts'

export type Replayed = Pick<StateMachine<unknown>, 'begin' | 'resume' | 'restore' | 'digest'>

/** Makes the error that names the damaged data. A failure of the disk is thrown as it is. */
type Blame = (cause: Error) => Error

let scriptPorts: ScriptPorts | undefined

/** An empty machine of a shard that can apply every entry. */
export function emptyMachine(): Machine {
  if (scriptPorts === undefined) setKeySecret(systemRandom.bytes(8))
  scriptPorts ??= replayPorts(luaPort)
  return Object.assign(new Machine(), { scriptPorts })
}

/** Null: it keeps no extents, like the machine of the meta shard. */
export function filesOf(machine: Replayed): ReplayFiles | null {
  const files = machine instanceof Machine ? machine.extents.files : null
  return files instanceof ReplayFiles ? files : null
}

export async function loadSnapshot<Part extends Uint8Array>(
  builder: { write(part: Part): void; finish(): void },
  parts: AsyncIterable<Part>,
  blame: Blame,
  onBytes?: (bytes: number) => void,
): Promise<void> {
  const checked = (work: () => void): void => {
    try {
      work()
    } catch (error) {
      const isOfDisk = error instanceof OperationalError && error.code.startsWith('DISK')
      throw isOfDisk ? error : blame(error as Error)
    }
  }
  for await (const part of parts) {
    checked(() => builder.write(part))
    onBytes?.(part.length)
  }
  checked(() => builder.finish())
}

export function applyEntry(
  machine: Replayed,
  payload: Buffer,
  index: Index,
  term: Term,
  blame: Blame,
): void {
  const files = filesOf(machine)
  try {
    machine.begin(payload, index, null, term)
    while (!machine.resume(Number.MAX_SAFE_INTEGER));
  } catch (error) {
    files?.settle()
    throw blame(error as Error)
  }
  files?.settle()
  files?.sweep()
}
