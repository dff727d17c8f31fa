# The jobs of sidekiq_flows.rb, which its worker loads too.

require_relative "target"

# Far over what a flow needs, in seconds: machines that test are busy.
PATIENCE = 120

configure({network_timeout: PATIENCE}, poll: 0.2, log_level: Logger::ERROR)

# The times of the runs of a job, in seconds since 1970. They are noted outside the server.
def runs(name)
  path = File.join(ENV.fetch("FLOW_NOTES"), name)
  File.exist?(path) ? File.readlines(path).map(&:to_f) : []
end

class Failing
  include Sidekiq::Job
  sidekiq_options queue: PREFIX, retry: 1
  sidekiq_retry_in { 3600 }

  def perform(name, failures = 0, seconds = 0)
    File.write(File.join(ENV.fetch("FLOW_NOTES"), name), "#{Time.now.to_f}\n", mode: "a")
    sleep(seconds)
    raise "run #{runs(name).size}" if runs(name).size <= failures
  end
end
