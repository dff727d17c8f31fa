# The server that a program connects to, as `environmentOf` in targets.ts describes it.

require "sidekiq"
require "sidekiq/api"

PREFIX = ENV.fetch("FLOW_PREFIX")
# Sidekiq 6 uses redis-rb. Later versions use redis-client, with RESP3.
USES_REDIS_RB = Sidekiq::VERSION.to_i < 7

if USES_REDIS_RB
  # Sidekiq 6.4 calls redis-rb 4.8 in ways that it warns of.
  Redis.silence_deprecations = true
  Redis.sadd_returns_boolean = false
end

# The options of the client for the mode.
def redis_options
  addresses = ENV.fetch("FLOW_ADDRESSES").split(",")
  database = ENV.fetch("FLOW_DATABASE")
  return {url: "redis://#{addresses.first}/#{database}"} unless ENV.fetch("FLOW_MODE") == "sentinel"

  sentinels = addresses.map { |address| address.split(":") }.map { |host, port| {host: host, port: port.to_i} }
  {url: "redis://#{ENV.fetch("FLOW_MASTER")}/#{database}", sentinels: sentinels, role: :master}
end

# `poll` is the average time between two looks at the scheduled jobs, in seconds.
def configure(client_options, poll:, log_level:)
  config = USES_REDIS_RB ? Sidekiq : Sidekiq.default_configuration
  config.redis = redis_options.merge(client_options)
  (USES_REDIS_RB ? Sidekiq.options : config)[:poll_interval_average] = poll
  Sidekiq.logger.level = log_level
end
