// What follows from the decision of a cut-over. Any process can do it, also without a follower.

import { OperationalError, Refused } from '../../base/errors.ts'
import type { Executor } from '../../client/executor.ts'
import { askLoad, endLoad } from '../../load/target.ts'
import type { Source } from '../source/source.ts'
import { verifiedFile } from '../verify/watch.ts'
import { StillOpen } from './closing.ts'
import { mayHaveWritten, noteLoss } from './loss.ts'
import { type Pause, REOPENED } from './pause.ts'

type Move = { readonly workDir: string; readonly loadId: number }

/**
 * Finishes a cut-over whose process has ended after the decision.
 *
 * @returns false: nothing was decided, or the source was opened or copied again since, so a cut-over must begin anew
 * @throws Refused if the load was aborted; the source is then open again
 */
export async function finishDecided(
  target: Executor,
  { workDir, loadId }: Move,
  source: Source,
  pause: Pause,
): Promise<boolean> {
  const { load } = await askLoad(target, ['STATUS'])
  if (load?.id !== loadId || load.state.startsWith('abort')) {
    const undone = (await pause.undo()) ? `; ${REOPENED}` : ''
    throw new Refused(`load ${loadId} was aborted${undone}`)
  }
  if (load.state === 'open') {
    if (!pause.isDecided || load.flaw !== '' || pause.undoing.length === 0) return false
    if (verifiedFile(workDir).read()?.loadId !== loadId) return false
    const { primaries } = await source.discover()
    if (!(await pause.holds(primaries))) return false
    await pause.prove(primaries)
  } else if (!pause.isDecided) throw new Refused(`load ${loadId} was ended without a cut-over`)
  await endLoad(target, loadId)
  return true
}

/**
 * Looks at a source that a cut-over has closed, and notes a loss if it takes writes.
 *
 * @param closes whether it is then closed again
 * @returns what keeps it from refusing writes, as far as is known; null: it refuses them
 */
export async function lookAtClosed(
  { workDir, loadId }: Move,
  source: Source,
  pause: Pause,
  closes: boolean,
): Promise<string | null> {
  try {
    const { primaries } = await source.discover()
    const holds = await pause.holds(primaries)
    if (!holds) noteLoss(workDir, loadId, mayHaveWritten('a primary has restarted or was opened'))
    if (closes) await pause.closeAgain(primaries)
    else if (!holds) return 'the source may take writes: `migrate cutover` closes it again'
    await pause.prove(primaries)
    return null
  } catch (error) {
    if (error instanceof StillOpen) {
      noteLoss(workDir, loadId, mayHaveWritten('a primary has taken a trial write'))
      return 'the source takes writes in spite of its settings: stop its writers'
    }
    const isOfSource = error instanceof OperationalError && error.code !== 'DISK'
    if (!isOfSource && !(error instanceof Refused)) throw error
    return `it is not known whether the source refuses writes: ${error.message}`
  }
}

/** Makes the clients of the source connect anew, which lets them find a changed address. @returns warnings */
export async function disconnectClients(source: Source): Promise<string[]> {
  const warnings: string[] = []
  const warn = (error: unknown): undefined =>
    void warnings.push(`clients of the source stay connected: ${(error as Error).message}`)
  const map = await source.discover().catch(warn)
  const disconnect = async (address: string): Promise<void> => {
    const client = await source.connect(address)
    await Promise.all(
      ['normal', 'pubsub'].map(type => client.call('CLIENT', 'KILL', 'TYPE', type)),
    ).finally(() => client.close())
  }
  const addresses = map?.primaries.flatMap(({ address, replicas }) => [address, ...replicas]) ?? []
  await Promise.all(addresses.map(address => disconnect(address).catch(warn)))
  return warnings
}
