// All frameworks that have flows.

import type { Framework } from './framework.ts'
import { ASYNQ, REDIS_EXPORTER } from './go-frameworks.ts'
import { REDISSON, SPRING } from './java-frameworks.ts'
import { BEE_QUEUE, BULL, BULLMQ } from './node-frameworks.ts'
import { LARAVEL } from './php-frameworks.ts'
import { PYTHON_FRAMEWORKS } from './python-frameworks.ts'
import { SIDEKIQ } from './ruby-frameworks.ts'

export const CATALOGUE: readonly Framework[] = [
  BULLMQ,
  BULL,
  BEE_QUEUE,
  ASYNQ,
  REDISSON,
  SPRING,
  REDIS_EXPORTER,
  SIDEKIQ,
  LARAVEL,
  ...PYTHON_FRAMEWORKS,
]
