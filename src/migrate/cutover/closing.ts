// Whether a source can be made to refuse all writes, and the proof that it does.

import { OperationalError, Refused } from '../../base/errors.ts'
import { absentKey, denialOf, errorOf, optional, versionBelow } from '../source/probes.ts'
import { itemsOf } from '../source/reply-parser.ts'
import type { RespClient } from '../source/resp-client.ts'
import type { Primary, Source } from '../source/source.ts'

export const REPLICAS = 'min-replicas-to-write'
export const CANNOT_CLOSE = '`cutover` cannot make sure that the source refuses writes'
export const STOP_WRITERS =
  'change that, or stop all writers before the cut-over, and pass --writers-stopped'
const SCRIPTS_OBEY_VERSION = '6.2.7'
/** Of all writes, a removal is one that a full server does not refuse for another reason. */
const SCRIPT = "return redis.pcall('DEL', KEYS[1])"

/** A primary has run a write that it should have refused. */
export class StillOpen extends Refused {}

/** Dials all servers, and changes nothing. @returns a line for each one that stands in the way */
export async function flawsOfClosing(
  source: Source,
  primaries: readonly Primary[],
): Promise<string[]> {
  const ask = async (address: string, key: string | null): Promise<string | null> => {
    try {
      const flaw = await source.at(address, client => flawOf(client, key))
      return flaw && `${address} ${flaw}`
    } catch (error) {
      if (key !== null || !(error instanceof OperationalError)) throw error
      return `a replica cannot be reached: ${error.message}`
    }
  }
  const flaws = primaries.flatMap(primary => [
    ask(primary.address, absentKey(primary)),
    ...primary.replicas.map(address => ask(address, null)),
  ])
  return (await Promise.all(flaws)).filter(flaw => flaw !== null)
}

/** @param key null for a replica */
async function flawOf(client: RespClient, key: string | null): Promise<string | null> {
  const old = await versionBelow(client, SCRIPTS_OBEY_VERSION)
  if (old !== null)
    return `is Redis ${old}: before ${SCRIPTS_OBEY_VERSION}, scripts ignore ${REPLICAS}, and go on writing`
  if (itemsOf(await optional(client.call('CONFIG', 'GET', REPLICAS))).length === 0)
    return `refuses CONFIG GET ${REPLICAS}`
  const ofConfig = await denialOf(client, ['CONFIG', 'SET', REPLICAS, 'probe'])
  if (ofConfig !== null) return `refuses CONFIG SET (${ofConfig})`
  if (key === null) return null
  const ofProof =
    (await denialOf(client, ['DEL', key])) ?? (await denialOf(client, ['EVAL', '', -1]))
  return ofProof && `forbids the trial writes, which need +del +eval ~slotcast:probe:* (${ofProof})`
}

/** Removes a key that does not exist, directly and by a script. @throws Refused unless both fail with NOREPLICAS */
export async function proveClosed(client: RespClient, primary: Primary): Promise<void> {
  const key = absentKey(primary)
  for (const [what, args] of [
    ['a plain write', ['DEL', key]],
    ["a script's write", ['EVAL', SCRIPT, 1, key]],
  ] as const) {
    const error = await errorOf(client, args)
    if (/\bNOREPLICAS\b/.test(error)) continue
    const text = (outcome: string): string =>
      `${CANNOT_CLOSE}: ${client.address} ${outcome}\n  To continue, ${STOP_WRITERS}.`
    if (error === '') throw new StillOpen(text(`still takes ${what}`))
    throw new Refused(text(`answers ${what} with ${error}`))
  }
}
