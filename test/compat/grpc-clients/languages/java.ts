// clients/java. Its programs are built as a user builds them: after `mvn install`, outside of the checkout.

import { join } from 'node:path'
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

/** @param main a class of those programs, or the path of a source file */
export function javaCommand(main: string): string[] {
  return ['java', ...JVM_FLAGS, '-cp', javaClassPath(), main]
}
