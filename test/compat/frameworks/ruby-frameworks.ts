// The framework for Ruby. Sidekiq is used as it is installed, such as from Debian's ruby-sidekiq.

import { type Framework, programPath } from './framework.ts'
import { once, run } from './install.ts'

const HAS_SIDEKIQ =
  'gem "sidekiq", ">= 6.4"; gem "redis", "~> 4.8" if Gem.loaded_specs["sidekiq"].version.to_s < "7"'

export const findSidekiq = once(() =>
  run('/', 'ruby', '-e', HAS_SIDEKIQ).then(
    () => false as const,
    () => 'there is no Ruby with Sidekiq 7 or later, or with Sidekiq 6 and redis-rb 4.8',
  ),
)

export const SIDEKIQ: Framework = {
  name: 'sidekiq',
  modes: ['plain', 'sentinel'],
  flows: ['jobs', 'scheduled-set', 'retry', 'heartbeat'],
  longFlows: ['remote-control'],
  install: findSidekiq,
  command: ['ruby', programPath('ruby/sidekiq_flows.rb')],
}
