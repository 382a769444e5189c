# frozen_string_literal: true

# The census program of Sidekiq. The setup is its namespace. See ../conformance_test.go.

require 'sidekiq'
require 'sidekiq/api'

$stdout.sync = true
Redis.silence_deprecations = true
NAMESPACE = ARGV[0] == 'none' ? nil : ARGV[0]
Sidekiq.redis = { url: "redis://#{ENV.fetch('NODES')}", namespace: NAMESPACE }.compact

def report
  named = ->(name) { [NAMESPACE, name].compact.join(':') }
  stats = Sidekiq::Stats.new
  puts JSON.dump(name: named['*'], running: stats.workers_size, delayed: stats.scheduled_size + stats.retry_size, failed: stats.dead_size)
  Sidekiq::Queue.all.each { |queue| puts JSON.dump(name: named[queue.name], waiting: queue.size) }
end

job = { 'class' => 'Greet', 'args' => ['needle'], 'queue' => 'mail' }
3.times do |i|
  Sidekiq::Client.push(job.dup)
  Sidekiq::Client.push(job.merge('queue' => 'low'))
  Sidekiq::Client.push(job.merge('at' => Time.now.to_f + 3600))
  Sidekiq::DeadSet.new.kill(JSON.dump(job.merge('jid' => "dead#{i}")))
end
report
puts 'ready'
$stdin.gets
raise 'the jobs are not in their queue' unless Sidekiq::Queue.new('mail').size == 7

Sidekiq::DeadSet.new.kill(JSON.dump(job.merge('jid' => 'wrong')))
puts JSON.dump(name: [NAMESPACE, 'mail'].compact.join(':'), job: 'wrong', state: 'failed', edit: ['needle', 2**70])
$stdin.gets
raise 'the job has its old data' unless Sidekiq::Queue.new('mail').find_job('wrong').args == ['needle', 2**70]

report
