# Sidekiq, with its own worker process. Its sets have no prefix, so each check looks only at the jobs of this program.

require "tmpdir"
require_relative "sidekiq_jobs"

def equal(actual, expected)
  raise "#{actual.inspect} is not #{expected.inspect}" unless actual == expected
end

# Waits until the block gives a value, and returns it.
def await(what)
  deadline = Time.now + PATIENCE
  until (value = yield)
    raise "#{what}: not within #{PATIENCE} s" if Time.now > deadline
    sleep(0.05)
  end
  value
end

# What the server knows of the worker process, or nil.
def worker
  Sidekiq::ProcessSet.new(false).find { |process| process["tag"] == PREFIX }
end

FLOWS = {
  "jobs" => lambda do
    names = Array.new(20) { |n| "plain-#{n}" }
    names.first(10).each { |name| Failing.perform_async(name) }
    Failing.perform_bulk(names.last(10).zip)
    await("all jobs") { names.all? { |name| runs(name).any? } }
    equal(names.map { |name| runs(name).size }.uniq, [1])
    equal(Sidekiq::Queue.new(PREFIX).size, 0)
  end,

  "scheduled-set" => lambda do
    due = Time.now.to_f + 1
    later = Failing.perform_in(3600, "later")
    Failing.perform_at(due, "scheduled")
    raise "the job ran early" if await("the job") { runs("scheduled").first } < due

    equal(Sidekiq::ScheduledSet.new.find_job(later).delete, USES_REDIS_RB ? true : 1)
    equal(Sidekiq::ScheduledSet.new.find_job(later), nil)
  end,

  "retry" => lambda do
    id = Failing.perform_async("hopeless", 2)
    waiting = await("the retry") { Sidekiq::RetrySet.new.find_job(id) }
    equal(waiting["error_message"], "run 1")
    # Sidekiq adds up to 10 s to each delay. The worker's poller still has to move the job.
    waiting.reschedule(Time.now)
    dead = await("the dead job") { Sidekiq::DeadSet.new.find_job(id) }
    equal(dead["error_message"], "run 2")
    dead.retry
    await("the third run") { runs("hopeless").size == 3 }
  end,

  "heartbeat" => lambda do
    Failing.perform_async("slow", 0, PATIENCE)
    # An earlier beat may tell of other jobs.
    await("a beat with the job") do
      jobs = Sidekiq::WorkSet.new.map { |_, _, work| USES_REDIS_RB ? work["payload"] : work.job.item }
      jobs.select { |job| job["queue"] == PREFIX }.map { |job| job["args"].first } == ["slow"] &&
        worker&.[]("busy") == 1
    end
  end,

  "remote-control" => lambda do
    await("the worker's first beat") { worker }.stop!
    await("the end of the worker") { worker.nil? }
  end
}.freeze

$stdout.sync = true
Dir.mktmpdir do |notes|
  ENV["FLOW_NOTES"] = notes
  jobs = File.expand_path("sidekiq_jobs.rb", __dir__)
  spawn("sidekiq", "-r", jobs, "-q", PREFIX, "-g", PREFIX, "-c", "2", "-t", "1")
  ARGV.each do |name|
    FLOWS.fetch(name).call
    puts "ok #{name}"
  rescue => error
    puts error.backtrace, "failed #{name}: #{error.message.inspect}"
  end
end
