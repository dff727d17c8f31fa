// The frameworks of Java. programs/java/pom.xml has their versions.

import { type Framework, programPath } from './framework.ts'
import { installMaven, once } from './install.ts'

const install = once(() => installMaven(programPath('java')))
/** The programs are short, so the second compiler only costs time. */
const JAVA = ['java', '-XX:TieredStopAtLevel=1', '-jar', programPath('java/target/program.jar')]

export const REDISSON: Framework = {
  name: 'redisson',
  modes: ['plain', 'sentinel', 'cluster'],
  flows: [],
  longFlows: [
    ...['lock', 'lock-renewal', 'other-locks', 'map', 'map-cache', 'delayed-queue', 'sorted-set'],
    ...['rate-limit', 'topic', 'transaction'],
  ],
  install,
  command: [...JAVA, 'redisson'],
}

export const SPRING: Framework = {
  name: 'spring',
  modes: ['plain', 'sentinel', 'cluster'],
  flows: [],
  longFlows: ['map', 'sorted-set', 'script', 'repository', 'cache', 'stream'],
  install,
  command: [...JAVA, 'spring'],
}
