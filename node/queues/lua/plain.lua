-- Queues that hold whole jobs: lists, streams, leases, Sidekiq, Celery, huey and taskiq.

-- before compares the IDs of stream entries as text, because Lua's numbers would round them.
local function before(a, b)
  local function padded(id)
    local ms, sequence = string.match(id, '(%d+)-(%d+)')
    return string.rep('0', 20 - #ms) .. ms .. string.rep('0', 20 - #sequence) .. sequence
  end
  return padded(a) < padded(b)
end

local groups

-- stillWaits reports whether some group has yet to read an entry, and none is working on it.
local function stillWaits(job)
  groups = groups or call('XINFO', 'GROUPS', job.key)
  local unread = #groups == 0
  for _, fields in ipairs(groups) do
    local group = {}
    for i = 1, #fields, 2 do
      group[fields[i]] = fields[i + 1]
    end
    if before(group['last-delivered-id'], job.member) then
      unread = true
    elseif #call('XPENDING', job.key, group.name, job.member, job.member, 1) > 0 then
      return false
    end
  end
  return unread
end

function act(job)
  if job.holder == 'stream' then
    local entry = call('XRANGE', job.key, job.member, job.member)[1]
    if not entry or not stillWaits(job) then
      return GONE
    end
    take(job)
    if action == 'move' then
      write('XADD', job.to, '*', unpack(entry[2]))
    end
    return
  end
  take(job)
  if action == 'move' then
    write(job.push, job.to, job.member)
  elseif action ~= 'delete' then
    write(job.push, job.to, job.body)
    if library == 'sidekiq' then
      write('SADD', 'queues', string.sub(job.to, #'queue:' + 1))
    end
  end
end
