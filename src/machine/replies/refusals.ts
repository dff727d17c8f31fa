// Refusals that the broker gives to clients, and that scripts get for the commands that they call.

import { limits } from '../../base/limits.ts'
import { fail, failAtLimit } from './reply.ts'

export const outOfMemory = fail("OOM command not allowed when used memory > 'maxmemory'.")
/** The same words for a script that finds memory full, so that the broker can tell it from a used-up reserve. */
export const scriptOutOfMemory = fail(outOfMemory.text)
export const diskFull = fail(
  'MISCONF The disk of this node is full. Commands that add data are refused; reads, acknowledgements and trims go on.',
)
export const peerDiskFull = fail(
  'MISCONF The disk of another replica of this shard is full: `slotcast ctl health` names it. Commands that add data are refused; reads, acknowledgements and trims go on.',
)
export const keyTooLong = failAtLimit(`ERR key is longer than ${limits.keyBytesMax} bytes`)
/** Replicas read commands within these limits only. */
export const commandTooLarge = failAtLimit(
  `ERR the command is too large: it may have ${limits.argsMax} arguments, ${limits.valueBytesMax} bytes in each, and ${limits.commandBytesMax} bytes in all`,
)
export const channelTooLong = failAtLimit(
  `ERR channel is longer than ${limits.channelBytesMax} bytes`,
)
