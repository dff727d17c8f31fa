// CLIENT TRACKING and the other subcommands for client-side caching (tracking/tracking.ts).

import type { Argv } from '../../base/argv.ts'
import { limits } from '../../base/limits.ts'
import { isError } from '../../machine/command.ts'
import { parseInteger } from '../../machine/integers.ts'
import {
  array,
  bulk,
  type ErrorReply,
  fail,
  integer,
  notInteger,
  OK,
  syntaxError,
  text,
} from '../../machine/replies/reply.ts'
import type { BrokerContext } from '../broker-context.ts'
import { NO_POSITION, type RunCommand } from '../node-command.ts'
import { record } from '../record.ts'
import type { Tracker, TrackingMode } from '../tracking/tracker.ts'
import type { Behaviours } from './define.ts'

export type TrackingContext = Pick<BrokerContext, 'sessions' | 'tracking'>

const SWITCHES = ['BCAST', 'OPTIN', 'OPTOUT', 'NOLOOP']
const UNTIL_OFF =
  'before disabling tracking for this client, and then re-enabling it with a different mode.'

const needsResp = fail('ERR client-side caching needs a RESP connection')
const secondRedirect = fail('ERR A client can only redirect to a single other client')
const noSuchClient = fail('ERR The client ID you want redirect to does not exist')
const prefixNeedsBroadcast = fail('ERR PREFIX option requires BCAST mode to be enabled')
const broadcastSwitched = fail(`ERR You can't switch BCAST mode on/off ${UNTIL_OFF}`)
const choiceSwitched = fail(`ERR You can't switch OPTIN/OPTOUT mode ${UNTIL_OFF}`)
const choiceInBroadcast = fail('ERR OPTIN and OPTOUT are not compatible with BCAST')
const bothChoices = fail("ERR You can't specify both OPTIN mode and OPTOUT mode")
const prefixTooLong = fail(`ERR a prefix is longer than ${limits.prefixBytesMax} bytes`)
const tooManyPrefixes = fail(
  `ERR too many prefixes: a client may have ${limits.clientPrefixesMax}, and all clients of a node ${limits.nodePrefixesMax}`,
)
const notTracking = fail(
  'ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled',
)

type Asked = { redirect: number; readonly switches: Set<string>; readonly prefixes: string[] }

function parseOptions({ sessions }: TrackingContext, argv: Argv): Asked | ErrorReply {
  const asked: Asked = { redirect: 0, switches: new Set(), prefixes: [] }
  for (let i = 3; i < argv.count; i += 1) {
    const hasValue = i + 1 < argv.count
    if (hasValue && argv.is(i, 'PREFIX')) {
      i += 1
      asked.prefixes.push(argv.latin1(i))
    } else if (hasValue && argv.is(i, 'REDIRECT')) {
      i += 1
      if (asked.redirect !== 0) return secondRedirect
      const id = parseInteger(argv, i)
      if (id === null) return notInteger
      const target = sessions.get(Number(id))?.options
      if (target?.server !== 'resp' || target.isSentinel) return noSuchClient
      asked.redirect = Number(id)
    } else if (SWITCHES.includes(argv.upper(i))) asked.switches.add(argv.upper(i))
    else return syntaxError
  }
  return asked
}

/** @param now the client's mode so far; undefined: it does not track */
function modeOf({ switches, prefixes }: Asked, now?: TrackingMode): TrackingMode | ErrorReply {
  const [bcast, optin, optout] = SWITCHES.map(word => switches.has(word))
  if (!bcast && prefixes.length > 0) return prefixNeedsBroadcast
  if (now !== undefined && bcast !== (now === 'bcast')) return broadcastSwitched
  if (bcast) return optin || optout ? choiceInBroadcast : 'bcast'
  if (optin && optout) return bothChoices
  if (optin) return now === 'optout' ? choiceSwitched : 'optin'
  if (optout) return now === 'optin' ? choiceSwitched : 'optout'
  return 'reads'
}

/** Why a client that has the prefixes `own` cannot add `added`, or null. @param taken those of all clients */
function prefixFault(added: string[], own: string[], taken: number): ErrorReply | null {
  if (added.some(({ length }) => length > limits.prefixBytesMax)) return prefixTooLong
  if (own.length + added.length > limits.clientPrefixesMax) return tooManyPrefixes
  if (taken + added.length > limits.nodePrefixesMax) return tooManyPrefixes
  for (const [i, prefix] of added.entries()) {
    const overlaps = (other: string) => prefix.startsWith(other) || other.startsWith(prefix)
    const old = own.find(overlaps)
    const other = old ?? added.slice(i + 1).find(overlaps)
    if (other === undefined) continue
    const which = old === undefined ? 'another provided' : 'an existing'
    return fail(
      `ERR Prefix '${prefix}' overlaps with ${which} prefix '${other}'. Prefixes for a single client must not overlap.`,
    )
  }
  return null
}

function prefixesOf(tracker: Tracker | null): string[] {
  return [...(tracker?.prefixes ?? [])].sort()
}

const tracking: RunCommand<TrackingContext> = (context, session, argv, position) => {
  const asked = parseOptions(context, argv)
  if (isError(asked)) return asked
  if (argv.is(2, 'OFF')) {
    context.tracking.stop(session)
    return OK
  }
  if (!argv.is(2, 'ON')) return syntaxError
  const before = session.tracker
  const mode = modeOf(asked, before?.options.mode)
  if (typeof mode !== 'string') return mode
  const { redirect, switches, prefixes } = asked
  const fault = prefixFault(prefixes, prefixesOf(before), context.tracking.prefixes.items)
  if (fault !== null) return fault
  if (mode === 'bcast' && prefixes.length === 0) prefixes.push('')
  const options = { mode, redirect, skipsOwn: switches.has('NOLOOP') }
  const tracker = context.tracking.start(session, options, prefixes)
  // In a transaction the reads have run before this command, and were not tracked.
  if (position === NO_POSITION) context.tracking.invalidateAll(tracker)
  return OK
}

const caching: RunCommand<TrackingContext> = (_context, { tracker }, argv) => {
  if (tracker === null) return notTracking
  if (!argv.is(2, 'YES') && !argv.is(2, 'NO')) return syntaxError
  const mode = argv.is(2, 'YES') ? 'optin' : 'optout'
  if (tracker.options.mode !== mode)
    return fail(
      `ERR CLIENT CACHING ${argv.upper(2)} is only valid when tracking is enabled in ${mode.toUpperCase()} mode.`,
    )
  tracker.isExcepted = true
  return OK
}

function flagsOf({ options: { mode, skipsOwn }, isExcepted, isRedirectBroken }: Tracker): string[] {
  const flags = mode === 'reads' ? ['on'] : ['on', mode]
  if (isExcepted && mode === 'optin') flags.push('caching-yes')
  if (isExcepted && mode === 'optout') flags.push('caching-no')
  if (skipsOwn) flags.push('noloop')
  if (isRedirectBroken) flags.push('broken_redirect')
  return flags
}

const trackingInfo: RunCommand<TrackingContext> = (_context, { tracker }) =>
  record({
    flags: { kind: 'set', items: (tracker === null ? ['off'] : flagsOf(tracker)).map(text) },
    redirect: tracker?.options.redirect ?? -1,
    prefixes: array(prefixesOf(tracker).map(prefix => bulk(Buffer.from(prefix, 'latin1')))),
  })

/** Only RESP can carry the messages. */
function inResp(run: RunCommand<TrackingContext>): RunCommand<TrackingContext> {
  return (context, session, argv, position) =>
    session.options.server === 'resp' ? run(context, session, argv, position) : needsResp
}

export const TRACKING_SUBCOMMANDS: Behaviours<TrackingContext> = {
  tracking: { barrier: true, run: inResp(tracking) },
  caching: inResp(caching),
  trackinginfo: inResp(trackingInfo),
  getredir: inResp((_context, { tracker }) => integer(tracker?.options.redirect ?? -1)),
}
