# frozen_string_literal: true

# The backlog driver of Sidekiq. See ../backlog_driver_test.go.

require 'sidekiq'
require 'sidekiq/api'
require 'sidekiq/scheduled'

$stdout.sync = true
Redis.sadd_returns_boolean = false if Redis.respond_to?(:sadd_returns_boolean=)
Redis.silence_deprecations = true
Sidekiq.redis = { url: "redis://#{ENV.fetch('NODES')}", timeout: 600, reconnect_attempts: 0 }
JOBS = Integer(ARGV[1])

def ready
  puts 'ready'
  $stdin.gets
end

def waiting = Sidekiq::Client.push('class' => 'Remind', 'args' => [1])

def due = Sidekiq::Client.push('class' => 'Remind', 'args' => [1], 'at' => 1)

# Moves a new job out of its queue, and yields it.
def take
  waiting
  job = Sidekiq::Queue.new.first
  job.delete
  yield job
  job.jid
end

def retrying = take { |job| Sidekiq::RetrySet.new.schedule(Time.now + 3600, job.item.merge('retry_count' => 1)) }

def dead = take { |job| Sidekiq::DeadSet.new.kill(job.value) }

def push_bulk(options = {})
  args = Array.new(JOBS) { |user| [user] }
  ready
  Sidekiq::Client.push_bulk({ 'class' => 'Remind', 'args' => args }.merge(options))
  nil
end

def push_bulk_at = push_bulk('at' => 1)

def clear
  ready
  Sidekiq::Queue.new.clear
end

def scheduler
  ready
  Sidekiq::Scheduled::Enq.new.enqueue_jobs
end

def retry_all
  ready
  Sidekiq::RetrySet.new.retry_all
end

# The next job that dies trims the set to one less than the limit.
def trim_dead
  Sidekiq.options[:dead_max_jobs] = 100
  ready
  dead
end

puts "done #{send(ARGV[0])}"
