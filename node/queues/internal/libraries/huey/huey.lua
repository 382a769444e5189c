-- huey, after plain.lua: the effects of dlq_requeue and flush_dlq. The member of a dead letter or a running task is its receipt.

local plain = act

-- For a queue with priorities, job.details is the score, which is also the first 8 bytes of the item.
function act(job)
  if ARGV[4] ~= 'failed' and ARGV[4] ~= 'running' then
    return plain(job)
  end
  local items = 'huey.lease_items.' .. queue
  take(job)
  write('HDEL', items, job.member)
  if action == 'delete' then
    return
  end
  local item = call('HGET', items, job.member)
  if not item then
    return NO_DATA
  elseif job.push == 'ZADD' then
    write('ZADD', job.to, job.details[1], string.sub(item, 9))
  else
    write(job.push, job.to, item)
  end
  write('ZADD', 'huey.wake.' .. queue, 0, 1)
end
