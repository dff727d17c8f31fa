// jedis: JedisCluster, which comes from Maven's central repository.

import { ONLY_FULL } from '../../support/full.ts'
import { buildMaven, missingMaven } from '../../support/maven.ts'
import { programPath } from './client.ts'
import { livesThrough } from './scenario.ts'

const FOLDER = programPath('jedis')

livesThrough({
  name: 'jedis',
  missing: () => ONLY_FULL || missingMaven(FOLDER),
  build: () => buildMaven(FOLDER),
  command: ['java', '-XX:TieredStopAtLevel=1', '-jar', `${FOLDER}/target/program.jar`],
})
