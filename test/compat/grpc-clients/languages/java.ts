// examples/java.

import { buildMaven, missingMaven } from '../../../support/maven.ts'
import { directory, type Language } from './language.ts'

const FOLDER = directory('java')

export const java: Language = {
  name: 'java',
  missing: () => missingMaven(FOLDER),
  build: () => buildMaven(FOLDER),
  command: ['java', '-XX:TieredStopAtLevel=1', '-jar', `${FOLDER}target/contract.jar`],
}
