
local function unchanged(job)
  if job.holder == 'hash' then
    return redis.sha1hex(call('HGET', job.key, job.member) or '') == job.version
  end
  return job.version == '' or tonumber(call('ZSCORE', job.key, job.member) or '') == tonumber(job.version)
end

local function prepare(job)
  if not unchanged(job) then
    return GONE -- or it has come back since it was counted
  end
  if job.refusal ~= '' then
    return job.refusal
  end
  return act(job)
end

local function perform(job)
  writes, relatives = {}, {parentsDeleted = 0, parentsStarted = 0, childrenDeleted = 0}
  local outcome = prepare(job)
  if outcome then
    return outcome
  elseif rehearsal and relatives.freed then
    freed[relatives.freed] = (freed[relatives.freed] or 0) + 1
    return {relatives.freed}
  elseif rehearsal then
    return 1
  end
  if call(unpack(writes[1])) == 0 then
    return GONE
  end
  for i = 2, #writes do
    call(unpack(writes[i]))
  end
  return 1
end

local reply = {0, '', 0, 0, 0}
local ok, failure = pcall(function()
  if action == 'pause' or action == 'resume' then
    writes = {}
    setPaused(action == 'pause')
    for _, command in ipairs(rehearsal and {} or writes) do
      call(unpack(command))
    end
  end
  local i = 12
  while i <= #ARGV do
    local last = i + 11 + ARGV[i + 11]
    local outcome = perform({
      key = ARGV[i], part = ARGV[i + 1], holder = ARGV[i + 2], member = ARGV[i + 3], version = ARGV[i + 4],
      to = ARGV[i + 5], push = ARGV[i + 6], body = ARGV[i + 7], refusal = ARGV[i + 8],
      freed = ARGV[i + 9], forced = ARGV[i + 10] == 'true', details = {unpack(ARGV, i + 12, last)},
    })
    i = last + 1
    reply[#reply + 1] = outcome
    if outcome == 1 then
      reply[1] = reply[1] + 1
      reply[3] = reply[3] + relatives.parentsDeleted
      reply[4] = reply[4] + relatives.parentsStarted
      reply[5] = reply[5] + relatives.childrenDeleted
    end
  end
end)
if not ok then
  reply[2] = type(failure) == 'table' and failure.err or tostring(failure)
end
return reply
