// Lets the workers of a source finish the pops that they have begun, before it refuses writes.
//
// A Celery worker pops a task, and then notes it as unacknowledged. If that second write is refused, the task is lost.
// Redis cannot refuse pops alone. So writes are held by CLIENT PAUSE, and let through in steps. Before each step, the
// clients that wait with a pop are disconnected. Held commands run in the order of their arrival, so a held command of
// our own ends each step before any new pop can run.

import { setTimeout as sleep } from 'node:timers/promises'
import type { RespClient, Word } from '../source/resp-client.ts'

const POP = /^(?:cmdstat_)?(?:b?[lr]pop|b?lmpop)$/
const STEP_MS = 50
/** A worker has so many steps for its next write, and more while any transaction is held. */
const STEPS_MIN = 6
const STEPS_MAX = 16
/** The hold ends by itself after this, if the process dies. */
const HOLD: readonly Word[] = ['CLIENT', 'PAUSE', 2_000, 'WRITE']

type HeldClient = {
  readonly id: string
  readonly command: string
  readonly isInTransaction: boolean
}

/**
 * Runs `closing` on the primary at a moment at which no pop is recent. Does nothing if the primary has never had a pop.
 *
 * @param control and `marker` are two connections to the primary
 * @throws ReplyError if it forbids one of the commands
 */
export async function closeAfterPops(
  control: RespClient,
  marker: RespClient,
  closing: readonly (readonly Word[])[],
): Promise<void> {
  if (![...(await control.info('commandstats')).keys()].some(name => POP.test(name))) return
  const markerId = `${await marker.call('CLIENT', 'ID')}`
  await control.send(HOLD)
  try {
    for (let step = 1, isLast = false; !isLast; step += 1) {
      await sleep(STEP_MS)
      const isBusy = (await heldClients(control)).some(client => client.isInTransaction)
      isLast = step >= (isBusy ? STEPS_MAX : STEPS_MIN)
      // PUBLISH is held like a write, and changes nothing.
      const commands = [['PUBLISH', 'slotcast:cutover', ''], ...(isLast ? closing : [HOLD])]
      let isMarked = false
      const marked = Promise.allSettled(commands.map(args => marker.send(args))).finally(
        () => (isMarked = true),
      )
      let held = await heldClients(control)
      while (!isMarked && !held.some(({ id }) => id === markerId)) held = await heldClients(control)
      const pops = held.filter(({ command }) => POP.test(command))
      await Promise.all(pops.map(({ id }) => control.call('CLIENT', 'KILL', 'ID', id)))
      await control.call('CLIENT', 'UNPAUSE')
      for (const result of await marked) if (result.status === 'rejected') throw result.reason
    }
  } finally {
    await control.call('CLIENT', 'UNPAUSE')
  }
}

/** Those that are held, or wait for an element. */
async function heldClients(control: RespClient): Promise<HeldClient[]> {
  const list = `${await control.call('CLIENT', 'LIST', 'TYPE', 'normal')}`
  return [...list.matchAll(/^id=(\d+) .* flags=(\w*b\w*) .* cmd=(\S+)/gm)].map(
    ([, id = '', flags = '', command = '']) => ({
      id,
      command,
      isInTransaction: flags.includes('x'),
    }),
  )
}
