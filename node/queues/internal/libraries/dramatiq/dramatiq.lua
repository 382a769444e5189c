-- dramatiq's fetched messages and dead letters. A message keeps its count of retries, so it gets one more attempt.

local function actOnFetched(job)
  local waiting = namespace ~= '' and queue or 'dramatiq:' .. queue
  take(job)
  if action == 'delete' then
    write('HDEL', waiting .. '.msgs', job.member)
  elseif call('HEXISTS', waiting .. '.msgs', job.member) == 0 then
    return call('SISMEMBER', job.key, job.member) == 1 and NO_DATA or GONE
  else
    write('LPUSH', waiting, job.member)
  end
end

function act(job)
  if job.holder == 'set' then
    return actOnFetched(job)
  end
  local dead, waiting = job.key .. '.msgs', string.sub(job.key, 1, -#'.XQ' - 1)
  take(job)
  write('HDEL', dead, job.member)
  if action == 'delete' then
    return
  end
  local message = call('HGET', dead, job.member)
  if not message then
    return NO_DATA
  elseif string.find(message, '^{"queue_name": ?"[^"]*%.DQ"') then
    return 'it was rejected while it was delayed'
  end
  write('HSET', waiting .. '.msgs', job.member, job.body ~= '' and job.body or message)
  write('RPUSH', waiting, job.member)
end
