# The server that a program connects to, as `environmentOf` in targets.ts describes it.

require "sidekiq"
require "sidekiq/api"

PREFIX = ENV.fetch("FLOW_PREFIX")

# Sidekiq 6.4 calls redis-rb 4.8 in ways that it warns of.
Redis.silence_deprecations = true
Redis.sadd_returns_boolean = false

# The options of redis-rb for the mode.
def redis_options
  addresses = ENV.fetch("FLOW_ADDRESSES").split(",")
  database = ENV.fetch("FLOW_DATABASE")
  return {url: "redis://#{addresses.first}/#{database}"} unless ENV.fetch("FLOW_MODE") == "sentinel"

  sentinels = addresses.map { |address| address.split(":") }.map { |host, port| {host: host, port: port.to_i} }
  {url: "redis://#{ENV.fetch("FLOW_MASTER")}/#{database}", sentinels: sentinels, role: :master}
end
