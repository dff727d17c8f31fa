// The workers of Go, Java and Python on a backlog.
//
// The programs beside this file take `ADDRESS QUEUE CONCURRENCY`. For each line `work COUNT` they run so many jobs that
// wait already, and print a `Driven`.

import { Driver } from '../driver.ts'
import { type Language, programCommand } from './appends.ts'

const PROGRAMS = { go: 'workers.go', java: 'Workers.java', python: 'workers.py' } as const

/** Builds the program, unless an earlier run has done so. @param earlier the directory of an earlier build */
export function workersCommand(language: Language, earlier?: string): string[] {
  return programCommand(language, PROGRAMS[language], earlier)
}

export function startWorkers(
  language: Language,
  args: readonly string[],
  earlier?: string,
): Driver {
  const mode = language === 'python' ? ['threads'] : []
  return new Driver(`the worker in ${language}`, [
    ...workersCommand(language, earlier),
    ...args,
    ...mode,
  ])
}
