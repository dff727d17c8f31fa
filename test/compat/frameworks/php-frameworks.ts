// The framework for PHP. Laravel's queue is used as Debian installs it.

import { type Framework, programPath } from './framework.ts'
import { run } from './install.ts'

const PROGRAM = programPath('php/laravel_flows.php')

export const LARAVEL: Framework = {
  name: 'laravel',
  modes: ['plain', 'sentinel', 'cluster'],
  flows: [],
  longFlows: ['jobs', 'delay', 'release', 'abandoned', 'backlog'],
  install: () =>
    run('/', 'php', PROGRAM).then(
      () => false as const,
      () =>
        'it needs php-cli, php-illuminate-queue, php-illuminate-redis, php-ramsey-uuid, php-redis and php-predis',
    ),
  command: ['php', '-d', 'memory_limit=1G', PROGRAM],
}
