# frozen_string_literal: true

# The client and the worker of Sidekiq for TestActions. See ../actions_test.go.

require 'sidekiq'
require 'sidekiq/api'

$stdout.sync = true
Redis.sadd_returns_boolean = false if Redis.respond_to?(:sadd_returns_boolean=)
Redis.silence_deprecations = true
Sidekiq.redis = { url: "redis://#{ENV.fetch('NODES')}" }

# Charge fails while the key "broken" exists.
class Charge
  include Sidekiq::Worker
  sidekiq_options queue: 'pay', retry: 0, backtrace: true
  sidekiq_retry_in { 3600 }

  def perform(_cents)
    sleep if Sidekiq.redis { |redis| redis.del('hold') == 1 && redis.sadd('held', jid) }
    raise ArgumentError, "card #{jid} declined" if Sidekiq.redis { |redis| redis.exists?('broken') }

    Sidekiq.redis { |redis| redis.sadd('ran', jid) }
  end
end

# Stray fails at its first attempt.
class Stray
  include Sidekiq::Worker
  sidekiq_options queue: 'slow', retry: 1
  sidekiq_retry_in { 3600 }

  def perform(cents)
    raise ArgumentError, 'declined' if Sidekiq.redis { |redis| redis.incr("attempts:#{jid}") } == 1

    Sidekiq.redis { |redis| redis.sadd('ran', jid) } if cents == 2**70
  end
end

def answer(command, id = nil)
  sets = [Sidekiq::Queue.new('pay'), Sidekiq::ScheduledSet.new, Sidekiq::RetrySet.new, Sidekiq::DeadSet.new]
  case command
  when 'add' then Charge.perform_async(5)
  when 'delay' then Charge.perform_in(3600, 5)
  when 'flaky' then Charge.set(retry: 1).perform_async(5)
  when 'elsewhere' then Charge.set(queue: 'billing').perform_in(3600, 5)
  when 'stray' then Stray.perform_async(2**70)
  when 'exists' then sets.any? { |set| set.find_job(id) }
  when 'counts' then { waiting: sets[0].size, delayed: sets[1].size + sets[2].size, failed: sets[3].size }.to_json
  else raise "unknown command #{command}"
  end
end

$stdin.each_line { |line| puts "done #{answer(*line.split)}" } unless Sidekiq.server?
