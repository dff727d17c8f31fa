// The log of a node: JSON on standard output.

import { logVerbosity, setLogVerbosity } from '@grpc/grpc-js'
import { pino } from 'pino'
import { described } from '../base/faults.ts'
import type { LogFields, Logger } from '../base/log.ts'
import type { LogLevel } from '../config/config.ts'
import { RecentLines } from './recent-lines.ts'
import { deferSourceNames } from './stacks.ts'

export type SystemLog = {
  readonly logger: Logger
  /** Changes the level of this logger and of all its children. */
  readonly setLevel: (level: LogLevel) => void
  /** Sets the name in all further lines. A node that joins gets its name from the cluster. */
  readonly rename: (node: string) => void
  /** Writes buffered lines. Call it before the process exits. */
  readonly flush: () => void
  /** The last lines, as they were written. */
  readonly recent: () => string
}

/**
 * Makes a logger that writes one JSON object per line to standard output.
 *
 * It writes synchronously. Lines are rare, and the lines before a crash must not be lost. It never throws: a line that
 * cannot be written is dropped.
 */
export function makeLog(level: LogLevel, name: string): SystemLog {
  let node = name
  const named = deferSourceNames()
  // After an error, such as a full disk, a destination would keep all lines in memory. A new one drops them.
  const open = (): ReturnType<typeof pino.destination> =>
    pino.destination({ dest: 1, sync: true }).on('error', () => {
      hasFailed = true
    })
  let hasFailed = false
  let destination = open()
  const recent = new RecentLines()
  const root = pino(
    {
      // `write` filters by level, so that it can change.
      level: 'debug',
      base: null,
      timestamp: pino.stdTimeFunctions.isoTime,
      serializers: { stack: stack => (typeof stack === 'string' ? named(stack) : stack) },
      formatters: { level: label => ({ level: label }) },
    },
    {
      write: line => {
        recent.add(line)
        destination.write(line)
        if (hasFailed) destination = open()
        hasFailed = false
      },
    },
  )
  let least = RANKS[level]
  // Audit lines are written at every level. Otherwise, CONFIG SET loglevel could hide what follows.
  const write: Write = (at, fields, message) => {
    if (RANKS[at] < least && fields['audit'] !== true) return
    try {
      root[at]({ node, ...withoutOwnKeys(fields) }, message)
    } catch (error) {
      root[at]({ node, unlogged: described(error).error }, message)
    }
  }
  return {
    logger: loggerOf(write, {}),
    setLevel: changed => {
      least = RANKS[changed]
    },
    rename: changed => {
      node = changed
    },
    flush: () => destination.flushSync(),
    recent: () => recent.text,
  }
}

const RANKS: Readonly<Record<LogLevel, number>> = { debug: 0, info: 1, warn: 2, error: 3 }

type Write = (level: LogLevel, fields: LogFields, message: string) => void

/** The keys that every line has. */
const OWN_KEYS = new Set(['level', 'time', 'node', 'msg'])

/**
 * pino joins its own keys, those of a child and the fields as text, so a key could stand twice in a line. Therefore all
 * fields are one object here, and one that has the name of an own key gets an underscore. `LogFields` forbids these
 * names, but the compiler cannot see the keys of every object.
 */
function withoutOwnKeys(fields: LogFields): LogFields {
  const entries = Object.entries(fields)
  return Object.fromEntries(
    entries.map(([key, value]) => [OWN_KEYS.has(key) ? `${key}_` : key, value]),
  )
}

/** @param bound fields of every line, unless the line has its own of that name */
function loggerOf(write: Write, bound: LogFields): Logger {
  const at = (level: LogLevel) => (fields: LogFields, message: string) =>
    write(level, { ...bound, ...fields }, message)
  return {
    debug: at('debug'),
    info: at('info'),
    warn: at('warn'),
    error: at('error'),
    child: fields => loggerOf(write, { ...bound, ...fields }),
  }
}

/** Stops grpc-js from printing to standard error. Its errors also arrive as a status. */
export function silenceGrpc(): void {
  setLogVerbosity(logVerbosity.NONE)
}
