# frozen_string_literal: true

# Moves due jobs with Sidekiq's scheduler, which runs no worker. With an argument, schedules that many jobs instead.

require_relative 'app'
require 'sidekiq/scheduled'

if ARGV.any?
  due = Array.new(Integer(ARGV[0])) { [1, Sidekiq.dump_json(class: 'Plain', args: ['job'], queue: 'default', jid: SecureRandom.hex(12))] }
  Sidekiq.redis { |redis| redis.zadd('schedule', due) }
else
  loop do
    Sidekiq::Scheduled::Poller.new.enqueue
    sleep 0.2
  end
end
