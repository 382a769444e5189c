-- asynq: the effects of its Inspector's RunTask, DeleteTask, PauseQueue and UnpauseQueue, and of a server
-- that returns its tasks when it shuts down.

local prefix = 'asynq:{' .. queue .. '}:'

function act(job)
  local task = prefix .. 't:' .. job.member
  local state, unique = unpack(call('HMGET', task, 'state', 'unique_key'))
  if state ~= job.part then
    -- A worker has taken it, unless the queue still lists a task that has no record.
    local listed = not state and (job.holder == 'zset' or call('LPOS', job.key, job.member))
    return listed and NO_DATA or GONE
  end
  take(job)
  if state == 'active' then
    if not job.forced and (tonumber(call('ZSCORE', prefix .. 'lease', job.member) or 0) * 1000 > tonumber(nowMillis)) then
      return TAKEN
    end
    write('ZREM', prefix .. 'lease', job.member)
  end
  if action == 'delete' then
    write('DEL', task)
    if unique and unique ~= '' and call('GET', unique) == job.member then
      write('DEL', unique)
    end
  else
    if job.body ~= '' then
      write('HSET', task, 'msg', job.body)
    end
    write('HSET', task, 'state', 'pending', 'pending_since', nowMillis .. '000000')
    write(action == 'release' and 'RPUSH' or 'LPUSH', prefix .. 'pending', job.member)
  end
end

function setPaused(paused)
  if paused then
    write('SET', prefix .. 'paused', string.sub(nowMillis, 1, -4), 'NX')
  else
    write('DEL', prefix .. 'paused')
  end
end
