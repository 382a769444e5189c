-- Laravel, after plain.lua. Workers that block wait on a second list, which has an element for each waiting job.

local plain = act

function act(job)
  plain(job)
  if job.holder ~= 'zset' then
    write('LPOP', job.key .. ':notify')
  end
  if action ~= 'delete' and string.find(job.to, 'queues:', 1, true) then
    write('RPUSH', job.to .. ':notify', 1)
  end
end
