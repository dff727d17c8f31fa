// clients/java. Its programs are built as a user builds them: after `mvn install`, outside of the checkout.

import { globSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { buildJavaProject, JVM_FLAGS, missingJava } from '../../../support/maven.ts'
import { directory, type Language } from './language.ts'

export const java: Language = {
  name: 'java',
  missing: missingJava,
  build: () => void javaClassPath(),
  get command() {
    return ['java', ...JVM_FLAGS, '-jar', javaClassPath()]
  },
  jobCommands: () => ({ java: javaCommand('Jobs') }),
}

/** Builds the example and the tests' programs in one run of Maven. @returns a jar that refers to the libraries */
export function javaClassPath(): string {
  const project = buildJavaProject(directory('java'), join(import.meta.dirname, '../java'))
  return join(project, 'target/example.jar')
}

/** The command of a program that has only the client as its dependency, and so no provider of SLF4J. */
export function bareJavaCommand(main: string): string[] {
  const target = dirname(javaClassPath())
  const jars = globSync(join(target, 'lib/*.jar')).filter(jar => !jar.includes('slf4j-simple'))
  return ['java', ...JVM_FLAGS, '-cp', [join(target, 'classes'), ...jars].join(':'), main]
}

/** Builds the programs that have OpenTelemetry. @param main one of their classes */
export function tracesCommand(main = 'Traces'): string[] {
  const folders = ['../java-traces', '../java'].map(name => join(import.meta.dirname, name))
  const target = join(buildJavaProject(...folders), 'target')
  return ['java', ...JVM_FLAGS, '-cp', `${target}/classes:${target}/lib/*`, main]
}

/** @param main a class of the tests' programs, or the path of a source file */
export function javaCommand(main: string): string[] {
  return ['java', ...JVM_FLAGS, '-cp', javaClassPath(), main]
}
