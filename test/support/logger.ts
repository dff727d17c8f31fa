// Loggers for tests: one that prints nothing, and one that keeps its lines.

import type { LogFields, Logger } from '../../src/base/log.ts'

export const quiet: Logger = {
  debug() {},
  info() {},
  warn() {},
  error() {},
  child: () => quiet,
}

export class LogLines implements Logger {
  /** Each line as level, message and fields in JSON. */
  readonly lines: string[] = []

  has(part: string): boolean {
    return this.lines.some(line => line.includes(part))
  }

  debug(fields: LogFields, message: string): void {
    this.#add('debug', fields, message)
  }

  info(fields: LogFields, message: string): void {
    this.#add('info', fields, message)
  }

  warn(fields: LogFields, message: string): void {
    this.#add('warn', fields, message)
  }

  error(fields: LogFields, message: string): void {
    this.#add('error', fields, message)
  }

  child(): Logger {
    return this
  }

  #add(level: string, fields: LogFields, message: string): void {
    this.lines.push(`${level} ${message} ${JSON.stringify(fields)}`)
  }
}
