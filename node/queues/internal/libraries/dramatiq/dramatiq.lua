-- dramatiq's dead letters. A message keeps its count of retries, so it gets one more attempt.

function act(job)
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
