# Sidekiq in a campaign, in the roles that campaign/participants.ts describes. The worker loads this file, too.

require_relative "target"

# The client has its defaults. So the poller drops a job that it has taken from the scheduled set and cannot push.
configure({}, poll: 0.5, log_level: Logger::WARN)

def note(event, number)
  File.write(ENV.fetch("CAMPAIGN_JOURNAL"), "#{event} #{number} #{(Time.now.to_f * 1000).to_i}\n", mode: "a")
end

class Numbered
  include Sidekiq::Job

  def perform(number)
    note("ran", number)
    sleep(0.02)
  end
end

def add(number)
  is_delayed = (number % ENV.fetch("CAMPAIGN_DELAYED_EVERY").to_i).zero?
  Numbered.perform_in(is_delayed ? ENV.fetch("CAMPAIGN_DELAY_MS").to_f / 1000 : 0, number)
rescue USES_REDIS_RB ? Redis::BaseError : RedisClient::Error => error
  warn "#{Time.now.to_f} job #{number}: #{error.inspect}"
  sleep(0.1)
  retry
end

def produce
  (0..).each do |number|
    break if File.exist?(ENV.fetch("CAMPAIGN_END"))

    due = Time.now + 1 / ENV.fetch("CAMPAIGN_RATE").to_f
    note("add", number)
    add(number)
    note("added", number)
    sleep([due - Time.now, 0].max)
  end
end

def list
  [Sidekiq::Queue.new, Sidekiq::ScheduledSet.new, Sidekiq::RetrySet.new].each do |jobs|
    jobs.each { |job| note("stored", job.args.first) }
  end
end

unless Sidekiq.server?
  case ARGV.first
  when "produce" then produce
  when "work" then exec("sidekiq", "-r", File.expand_path(__FILE__), "-c", "2")
  else list
  end
end
