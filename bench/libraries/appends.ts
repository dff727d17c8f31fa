// Appends to one stream by each of the four libraries.
//
// The programs beside this file take `ADDRESS IN_FLIGHT VALUE_BYTES`. For each line `STREAM SECONDS` they append for so
// long, wait for the last reply, and print a `Driven`.

import { join } from 'node:path'
import type { Client } from '../../src/client/index.ts'
import { buildGo, go, runIn } from '../../test/compat/grpc-clients/languages/go.ts'
import { java, javaClassPath } from '../../test/compat/grpc-clients/languages/java.ts'
import { CLIENT_PYTHON, python } from '../../test/compat/grpc-clients/languages/python.ts'
import { buildMaven } from '../../test/support/maven.ts'
import { ourContender, VALUE_BYTES } from '../bench-context.ts'
import type { Cluster } from '../cluster.ts'
import { type Contender, type Driven, expectCount, keepInFlight } from '../contender.ts'
import { Driver } from '../driver.ts'
import { ask } from '../redis.ts'

export const APPENDS_IN_FLIGHT = 4_096
export const LANGUAGES = { go, java, python }
export type Language = keyof typeof LANGUAGES
/** The JVM is not tuned, like the one that loads Kafka. The flag only turns off a warning, as the manual recommends. */
export const JAVA = ['java', '--enable-native-access=ALL-UNNAMED']

const source = (name: string): string => join(import.meta.dirname, name)
/** Each takes the directory of an earlier build, whose library then comes before that of this build. */
const COMMANDS: Readonly<Record<Language, (file: string, earlier?: string) => string[]>> = {
  go: (file, earlier) => {
    if (earlier === undefined) return [buildGo(source(file))]
    const executable = join(earlier, '.tmp/programs', file.replace('.go', ''))
    runIn(join(earlier, 'examples/go'), ['go', 'build', '-o', executable, source(file)])
    return [executable]
  },
  java: (file, earlier) => {
    const path = [javaClassPath()]
    if (earlier !== undefined) {
      buildMaven(join(earlier, 'clients/java'))
      path.unshift(join(earlier, 'clients/java/client/target/classes'))
    }
    return [...JAVA, '-cp', path.join(':'), source(file)]
  },
  python: (file, earlier) => {
    python.build()
    const path = earlier === undefined ? [] : [`PYTHONPATH=${join(earlier, 'clients/python/src')}`]
    return ['env', ...path, CLIENT_PYTHON, source(file)]
  },
}

/** Builds the program, unless an earlier run has done so. */
export function programCommand(language: Language, file: string, earlier?: string): string[] {
  return COMMANDS[language](file, earlier)
}

const PROGRAMS = { go: 'appends.go', java: 'Appends.java', python: 'appends.py' } as const

export function appendsCommand(language: Language, earlier?: string): string[] {
  return programCommand(language, PROGRAMS[language], earlier)
}

export function startAppends(language: Language, cluster: Cluster, earlier?: string): Driver {
  const args = [cluster.grpcAddress(1), String(APPENDS_IN_FLIGHT), String(VALUE_BYTES)]
  return new Driver(`the load in ${language}`, [...appendsCommand(language, earlier), ...args])
}

export function appendBy(
  client: Client,
  key: string,
  inFlight: number,
  seconds: number,
  valueBytes = VALUE_BYTES,
): Promise<Driven> {
  const fields = { item: Buffer.alloc(valueBytes, 'x') }
  return keepInFlight(inFlight, seconds, () => client.streams.append(key, fields))
}

/** After each round it checks the length of the stream, and deletes it. */
export async function appendsContender(
  cluster: Cluster,
  key: string,
  load: Driver | ((seconds: number) => Promise<Driven>),
): Promise<Contender> {
  const isDriver = load instanceof Driver
  const nodes = await ourContender(cluster, key, seconds =>
    isDriver ? load.ask(`${key} ${seconds}`) : load(seconds),
  )
  return {
    ...nodes,
    processes: () => [...nodes.processes(), ...(isDriver ? [{ name: 'load', pid: load.pid }] : [])],
    // After a pause the nodes would elect within the round.
    hold: () => {},
    finish: async ({ commands }) => {
      const { resp } = await cluster.leaderOf(key)
      expectCount(
        'entries in the stream',
        Number((await ask(resp, ['XLEN', key])).slice(1)),
        commands,
      )
      await ask(resp, ['DEL', key])
    },
  }
}
