-- Sidekiq, after plain.lua.

-- unlock releases a lock of sidekiq-unique-jobs, if this job holds it. Several jobs may share one.
local function unlock(digest, jid, namespace)
  local lock = namespace .. digest
  local holders = lock .. ':LOCKED'
  if call('HEXISTS', holders, jid) == 0 then
    return
  end
  write('HDEL', holders, jid)
  if call('HLEN', holders) == 1 then
    write('DEL', lock, lock .. ':INFO', lock .. ':PRIMED')
    write('ZREM', namespace .. 'uniquejobs:digests', digest, lock)
  end
end

local plain = act

-- job.details is the lock of a job to delete.
function act(job)
  plain(job)
  local process = job.holder == 'hash' and string.match(job.key, '^(.*):')
  if process and tonumber(call('HGET', process, 'busy') or 0) > 0 then
    write('HINCRBY', process, 'busy', -1)
  end
  if action == 'delete' and job.details[1] then
    unlock(unpack(job.details))
  end
end
