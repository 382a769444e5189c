-- Celery: a failed task is sent again, and its result becomes PENDING. That keeps the arguments if the worker drops
-- the message. The result may be in another database.

local plain, away = act, false

function act(job)
  if job.holder == 'hash' then
    plain(job)
    return write('ZREM', job.key .. '_index', job.member)
  elseif job.holder ~= 'result' then
    return plain(job)
  end
  local key, digest, results, home = unpack(job.details)
  if away then
    call('SELECT', home)
  end
  away = results ~= home
  if away then
    call('SELECT', results)
  end
  local result = call('GET', key) or ''
  if redis.sha1hex(result) ~= digest then
    return GONE
  end
  if away then
    call('SELECT', home)
  end
  write('SET', key, (string.gsub(result, '("status":%s*)"FAILURE"', '%1"PENDING"', 1)), 'KEEPTTL')
  if away then
    write('SELECT', home)
  end
  write('LPUSH', job.to, job.body)
  if away then
    call('SELECT', results)
  end
end
