// The stacks of errors in a compiled node (bin/start.mjs).

/** What bin/start.mjs sets as `Error.prepareStackTrace`. */
type Prepare = {
  /** Makes a stack with the places of the compiled files. */
  readonly plain?: typeof Error.prepareStackTrace
  /** Turns such places into those of the sources. */
  readonly named?: (stack: string) => string
}

/**
 * Leaves the places of the compiled files in the stacks of errors. Node.js reads the stack of every error of a socket,
 * and the first look at a source map stops the event loop for 100 ms and takes 40 MiB.
 *
 * @returns makes a stack name the sources
 */
export function deferSourceNames(): (stack: string) => string {
  const { plain, named } = (Error.prepareStackTrace ?? {}) as Prepare
  if (plain === undefined || named === undefined) return stack => stack
  Error.prepareStackTrace = plain
  return named
}
