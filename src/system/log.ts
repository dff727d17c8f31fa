// The log of a node: JSON on standard output.

import { logVerbosity, setLogVerbosity } from '@grpc/grpc-js'
import { pino } from 'pino'
import type { LogFields, Logger } from '../base/log.ts'
import type { LogLevel } from '../config/config.ts'
import { deferSourceNames } from './stacks.ts'

export type SystemLog = {
  readonly logger: Logger
  /** Changes the level of this logger and of all its children. */
  readonly setLevel: (level: LogLevel) => void
  /** Sets the name in all further lines. A node that joins gets its name from the cluster. */
  readonly rename: (node: string) => void
  /** Writes buffered lines. Call it before the process exits. */
  readonly flush: () => void
}

/**
 * Makes a logger that writes one JSON object per line to standard output.
 *
 * It writes synchronously. Lines are rare, and the lines before a crash must not be lost.
 */
export function makeLog(level: LogLevel, name: string): SystemLog {
  let node = name
  const named = deferSourceNames()
  const destination = pino.destination({ dest: 1, sync: true })
  const root = pino(
    {
      // `wrap` filters by level, so that a change applies to all children.
      level: 'debug',
      base: null,
      mixin: () => ({ node }),
      timestamp: pino.stdTimeFunctions.isoTime,
      serializers: { stack: stack => (typeof stack === 'string' ? named(stack) : stack) },
      formatters: { level: label => ({ level: label }) },
    },
    destination,
  )
  const least = { rank: RANKS[level] }
  return {
    logger: wrap(root, least),
    setLevel: changed => {
      least.rank = RANKS[changed]
    },
    rename: changed => {
      node = changed
    },
    flush: () => destination.flushSync(),
  }
}

const RANKS: Readonly<Record<LogLevel, number>> = { debug: 0, info: 1, warn: 2, error: 3 }

/** Audit lines are written at every level. Otherwise, CONFIG SET loglevel could hide what follows. */
function wrap(inner: pino.Logger, least: { readonly rank: number }): Logger {
  const at = (level: LogLevel) => (fields: LogFields, message: string) => {
    if (RANKS[level] >= least.rank || fields['audit'] === true) inner[level](fields, message)
  }
  return {
    debug: at('debug'),
    info: at('info'),
    warn: at('warn'),
    error: at('error'),
    child: (fields: LogFields) => wrap(inner.child(fields), least),
  }
}

/** Stops grpc-js from printing to standard error. Its errors also arrive as a status. */
export function silenceGrpc(): void {
  setLogVerbosity(logVerbosity.NONE)
}
