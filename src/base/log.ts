// The port for logging. Pure folders do not log; they return what their callers may log.

/** The logger itself sets `level`, `time`, `node` and `msg`, so fields must not have these names. */
export type LogFields = Readonly<Record<string, unknown>> & {
  readonly level?: never
  readonly time?: never
  readonly node?: never
  readonly msg?: never
}

export interface Logger {
  debug(fields: LogFields, message: string): void
  info(fields: LogFields, message: string): void
  warn(fields: LogFields, message: string): void
  error(fields: LogFields, message: string): void
  /** A logger that adds `fields` to every line. */
  child(fields: LogFields): Logger
}
