// The languages whose clients keep the contract, each in a file of its own.

import type { TestContext } from 'node:test'
import { JobProgram } from './job-program.ts'
import { go } from './languages/go.ts'
import { java } from './languages/java.ts'
import type { Language } from './languages/language.ts'
import { python } from './languages/python.ts'
import { typescript } from './languages/typescript.ts'

/** Those with an example program. */
export const LANGUAGES: readonly Language[] = [python, go, java]

/** All, or the one that SLOTCAST_CONTRACT_ONLY names. One that cannot be had here is a skipped test. */
export function chosenLanguages(t: TestContext): Language[] {
  const { SLOTCAST_CONTRACT_ONLY: only } = process.env
  return [typescript, ...LANGUAGES].filter(({ name, missing }) => {
    const skip = only !== undefined && only !== name ? 'another was asked for' : missing()
    if (skip !== false) void t.test(`the client in ${name}`, { skip })
    return skip === false
  })
}

/** Starts the job programs of the chosen languages, which end with the test. */
export async function startPrograms(t: TestContext, addresses: string): Promise<JobProgram[]> {
  const commands = chosenLanguages(t).flatMap(({ jobCommands }) =>
    Object.entries(jobCommands?.() ?? {}),
  )
  const start = async ([name, command]) => {
    const program = await JobProgram.start(name, [...command, addresses])
    t.after(() => program.signal('SIGKILL'))
    return program
  }
  return await Promise.all(commands.map(start))
}
