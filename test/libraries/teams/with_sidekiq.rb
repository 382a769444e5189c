# frozen_string_literal: true

# A team's Sidekiq: the job, and as a program the producer. The test writes the file connection.rb.

require 'sidekiq'
require_relative '../common/ledger'
require File.expand_path('connection')

Sidekiq.configure_client { |config| connect(config) }
Sidekiq.configure_server { |config| connect(config) }

class Shout
  include Sidekiq::Worker

  def perform(job)
    Ledger.run(job)
  end
end

Ledger.produce({}, ->(id) { Ledger.make(id) { |job| Shout.perform_async(job) } }) unless Sidekiq.server?
