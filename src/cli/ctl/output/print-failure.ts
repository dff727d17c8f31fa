// The error that has ended an attempt, in the output of `slotcast ctl`. A worker wrote it, so it is untrusted text.

import type { Failure, FailureLink } from '../../../machine/stream/delivery/failure.ts'
import { safeText } from './untrusted.ts'

/** Every line is indented, so none can pass for a line of `ctl`'s own. */
export function failureLines(failure: Failure): string[] {
  return [
    ...linkLines('', failure),
    ...failure.causes.flatMap(cause => linkLines('Caused by: ', cause)),
    ...(failure.truncated ? ['  (This error was too long, and parts of it were left out.)'] : []),
  ]
}

function linkLines(prefix: string, { type, message, stack }: FailureLink): string[] {
  const head = linesOf(prefix + [type, message].filter(Boolean).join(': '))
  const frames = linesOf(stack)
  // Python indents the code under its frames, so only the indentation that all lines share is replaced.
  const shared = frames.reduce((least, line) => Math.min(least, line.search(/\S/)), Infinity)
  return [
    ...head.map((line, i) => `${i === 0 ? '  ' : '    '}${line}`),
    ...frames.map(line => `      ${line.slice(shared)}`),
  ]
}

function linesOf(text: string): string[] {
  return text
    .split(/\r?\n/)
    .map(line => safeText(line.replaceAll('\t', '  ')).trimEnd())
    .filter(line => line !== '')
}
