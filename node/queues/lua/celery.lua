-- Celery: a failed task is sent again, and its result is removed. That may be in another database.

local plain, away = act, false

function act(job)
  if job.holder ~= 'result' then
    return plain(job)
  end
  local key, digest, results, home = unpack(job.details)
  if away then
    call('SELECT', home)
  end
  away = results ~= home
  write('DEL', key)
  if away then
    write('SELECT', home)
  end
  write('LPUSH', job.to, job.body)
  if away then
    call('SELECT', results)
  end
  if redis.sha1hex(call('GET', key) or '') ~= digest then
    return GONE
  end
end
