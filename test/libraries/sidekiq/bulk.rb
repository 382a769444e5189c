# frozen_string_literal: true

# Sidekiq's part of the backlog benchmark. See ../../bench/backlog/library.go.

require 'sidekiq'
require 'sidekiq/api'
require 'sidekiq/job_retry'
require 'sidekiq/scheduled'

BATCH = 500
POLLERS = 16
# Sidekiq adds up to ten seconds to each retry time, so jobs do not arrive in the order they are due.
SHUFFLED = 20_000

$stdout.sync = true
Redis.sadd_returns_boolean = false if Redis.respond_to?(:sadd_returns_boolean=)
Redis.silence_deprecations = true
Sidekiq.logger = Sidekiq::Logger.new($stderr, level: Logger::ERROR)
Sidekiq.redis = { url: "redis://#{ENV.fetch('ADDRESS')}", size: 64, timeout: 600, reconnect_attempts: 0 }

# Returns 1 KiB of random text that depends only on the job's number.
def payload(number) = [Random.new(number).bytes(768)].pack('m0')

class Check
  include Sidekiq::Worker

  def perform(number, data)
    $stdout.write(data == payload(number) ? "#{number}\n" : "job #{number} is corrupt\n")
  end
end

# Lets one job fail, and takes the entry that Sidekiq writes to the retry set.
def retry_entry
  Check.perform_async
  job = Sidekiq.redis { |redis| redis.rpop('queue:default') }
  Sidekiq::JobRetry.new.global(job, 'default') { raise 'service unavailable' }
rescue Sidekiq::JobRetry::Handled
  Sidekiq.load_json(Sidekiq.redis { |redis| redis.zpopmax('retry') }.first)
end

# Adds copies of a real entry, because failing every job would take as long as running it.
# All are overdue, in the order of their numbers.
def add(from, to)
  entry = retry_entry
  (from...to).each_slice(SHUFFLED) do |block|
    block.shuffle(random: Random.new(from)).each_slice(BATCH) do |numbers|
      jobs = numbers.map do |n|
        [1_700_000_000 + (n / 1000.0), Sidekiq.dump_json(entry.merge('jid' => SecureRandom.hex(12), 'args' => [n, payload(n)]))]
      end
      Sidekiq.redis { |redis| redis.zadd('retry', jobs) }
    end
  end
end

if Sidekiq.server?
  # A process has one poller, which needs two round trips per job. These stand in for more processes.
  Sidekiq.on(:startup) do
    POLLERS.times { Thread.new { Sidekiq::Scheduled::Enq.new.enqueue_jobs }.abort_on_exception = true }
  end
else
  add(Integer(ARGV[1]), Integer(ARGV[2]))
end
