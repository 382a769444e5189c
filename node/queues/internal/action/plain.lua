-- Queues that hold whole jobs. A library's own script may follow.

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

-- job.details is Push.Register.
function act(job)
  if job.holder == 'stream' then
    local entry = call('XRANGE', job.key, job.member, job.member)[1]
    if not entry or not stillWaits(job) then
      return GONE
    end
    take(job)
    if action == 'move' then
      local fields = entry[2]
      if job.body ~= '' and #fields == 2 then
        fields[2] = job.body
      end
      write('XADD', job.to, '*', unpack(fields))
    end
    return
  elseif job.holder == 'lease' and action == 'release' then
    return write('QUEUE', 'BACK', job.key, job.member, 'SILENT')
  end
  take(job)
  if action == 'delete' then
    return
  elseif job.push == 'ZADD' then
    return write('ZADD', job.to, job.details[1], job.details[2] .. job.member)
  end
  write(job.push, job.to, job.body ~= '' and job.body or job.member)
  if job.details[1] then
    write('SADD', unpack(job.details))
  end
end
