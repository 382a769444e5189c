-- BullMQ 5 and 6: the effects of Job.retry, Job.promote, Job.remove, Queue.pause and Queue.resume, and of
-- the check for stalled jobs. -- delete.go chooses parentRule, a model.Parents, and finds the children in job.details.

-- A Bull is one BullMQ queue. The parent of a job can be in another one.
local Bull = {}
Bull.__index = Bull

local opened = {}

local function open(name)
  if not opened[name] then
    local prefix = name .. ':'
    local version, paused, concurrency, maxEvents = unpack(call('HMGET', prefix .. 'meta',
      'version', 'paused', 'concurrency', 'opts.maxLenEvents'))
    opened[name] = setmetatable({
      prefix = prefix,
      versioned = version,
      -- Workers and FlowProducers record no version. It only matters for a pause.
      major = tonumber(string.match(version or '', '^bullmq:(%d+)%.') or not version and not paused and 6 or 0),
      paused = paused,
      full = concurrency and call('LLEN', prefix .. 'active') >= tonumber(concurrency),
      maxEvents = string.match(maxEvents or '', '^%d+$') or '10000',
    }, Bull)
  end
  return opened[name]
end

function Bull:known()
  return self.major == 5 or self.major == 6
end

function Bull:emit(event, ...)
  write('XADD', self.prefix .. 'events', 'MAXLEN', '~', self.maxEvents, '*', 'event', event, ...)
end

-- enqueue lets a job wait, and wakes a worker, which blocks on the marker.
function Bull:enqueue(id, previous, priority, first)
  if priority > 0 then
    local counter = call('GET', self.prefix .. 'pc') or '0'
    if not string.match(counter, '^%d+$') then
      error({err = 'ERR ' .. self.prefix .. 'pc is not a counter'})
    end
    write('INCR', self.prefix .. 'pc')
    write('ZADD', self.prefix .. 'prioritized', string.format('%.0f', priority * 2 ^ 32 + (counter + 1) % 2 ^ 32), id)
  else
    -- Version 5 keeps the jobs of a paused queue in another list.
    local list = self.paused and self.major == 5 and 'paused' or 'wait'
    write(first and 'RPUSH' or 'LPUSH', self.prefix .. list, id)
  end
  if not self.paused and not self.full then
    write('ZADD', self.prefix .. 'marker', 0, '0')
  end
  self:emit('waiting', 'jobId', id, 'prev', previous)
end

local bull

local function own()
  bull = bull or open(queue)
  if not bull:known() then
    error({err = 'ERR the version of BullMQ has changed to one that trivet does not know'})
  end
  return bull
end

-- rehearsed returns how many children of a job a rehearsal has dealt with. They are still in its sets.
local function rehearsed(job, key)
  return rehearsal and job.freed + (freed[key] or 0) or 0
end

-- settleFailedChildren returns a refusal if a bulk retry must skip a job. A named job forgets the
-- failed children that were deleted, because BullMQ completes no job that lists any.
local function settleFailedChildren(job, key)
  local named, left, deleted = parentRule == 'run', -rehearsed(job, key), false
  for _, child in ipairs(call('ZRANGE', key .. ':unsuccessful', 0, -1)) do
    if not redis.acl_check_cmd('EXISTS', child) or call('EXISTS', child) == 1 then
      left = left + 1
    else
      deleted = true
      write('ZREM', key .. ':unsuccessful', child)
    end
    if left > 0 and not named then
      return 'it has failed children; retry those first'
    end
  end
  if deleted and not named then
    return 'it had failed children that were deleted; name it by its ID to run it without them'
  end
end

local function retry(job, key, parent, priority, options)
  local id = job.member
  local refusal = call('EXISTS', key .. ':unsuccessful') == 1 and settleFailedChildren(job, key)
  if refusal then
    return refusal
  end
  write('HDEL', key, 'failedReason', 'finishedOn', 'processedOn')
  if call('EXISTS', key .. ':dependencies') == 1 then -- Job.retry would run it before its children
    write('ZADD', bull.prefix .. 'waiting-children', nowMillis, id)
    bull:emit('waiting-children', 'jobId', id, 'prev', 'failed')
  else
    local readable, decoded = pcall(cjson.decode, options or '{}')
    bull:enqueue(id, 'failed', priority, readable and type(decoded) == 'table' and decoded.lifo == true)
  end
  -- A parent that has recorded the failure depends on the job again.
  if not parent or call('EXISTS', parent) == 0 then
    return
  elseif call('ZSCORE', parent .. ':unsuccessful', key) then
    write('ZREM', parent .. ':unsuccessful', key)
    relatives.freed = parent
  elseif call('HEXISTS', parent .. ':failed', key) == 1 then
    write('HDEL', parent .. ':failed', key)
  else
    return
  end
  write('SADD', parent .. ':dependencies', key)
end

-- erase deletes the data of a job that has left its state.
function Bull:erase(id, previous)
  local key = self.prefix .. id
  local deduplication = call('HMGET', key, 'deid')[1]
  write('DEL', key, key .. ':logs', key .. ':dependencies', key .. ':processed', key .. ':failed', key .. ':unsuccessful')
  if deduplication and call('GET', self.prefix .. 'de:' .. deduplication) == id then
    write('DEL', self.prefix .. 'de:' .. deduplication, self.prefix .. 'dn:' .. deduplication)
  end
  self:emit('removed', 'jobId', id, 'prev', previous)
end

-- locate returns the queue and the ID of a job in a flow.
local function locate(key)
  local name, id = string.match(key, '^(.*):([^:]*)$')
  local other = open(name or '')
  other.major = other:known() and other.major or bull.major
  return other, id or key
end

-- finishedIn returns the name of the set that has a finished job, or nil.
function Bull:finishedIn(id)
  return call('ZSCORE', self.prefix .. 'completed', id) and 'completed' or call('ZSCORE', self.prefix .. 'failed', id) and 'failed' or nil
end

-- leaveParent ends a parent's dependency on a deleted job, and returns a refusal if the rule does
-- not allow what follows. A parent that merely lost the dependency would run once its other
-- children are done, so it is deleted even if it has some.
local function leaveParent(key, parent)
  local seen = {}
  while parent and not seen[parent] and call('SISMEMBER', parent .. ':dependencies', key) == 1 do
    seen[parent], relatives.freed = true, relatives.freed or parent
    write('SREM', parent .. ':dependencies', key)
    local other, id = locate(parent)
    local waiting = other.prefix .. 'waiting-children'
    local waits = call('ZSCORE', waiting, id)
    if not waits and (parentRule == 'run' or call('EXISTS', parent) == 0 or other:finishedIn(id)) then
      return
    elseif not waits then
      return 'its parent is running, or is about to'
    elseif parentRule == 'run' then
      if call('SCARD', parent .. ':dependencies') == 1 then
        write('ZREM', waiting, id)
        other:enqueue(id, 'waiting-children', 0, true)
        relatives.parentsStarted = 1
      end
      return
    elseif parentRule == 'keep' or parentRule == 'own' and other ~= bull then
      return 'a parent has begun to wait for it since the count'
    end
    write('ZREM', waiting, id)
    other:erase(id, 'waiting-children')
    relatives.parentsDeleted = relatives.parentsDeleted + 1
    key, parent = parent, call('HMGET', parent, 'parentKey')[1]
  end
end

local function delete(job, key, parent, scheduler)
  local due = scheduler and call('ZSCORE', bull.prefix .. 'repeat', scheduler)
  if due and job.member == 'repeat:' .. scheduler .. ':' .. due then
    return 'it is the next run of a job scheduler'
  elseif job.part ~= 'active' and call('EXISTS', key .. ':lock') == 1 then
    return 'a worker has locked it'
  elseif call('EXISTS', key .. ':dependencies') == 1 and call('SCARD', key .. ':dependencies') > rehearsed(job, key) then
    return 'it has unfinished children'
  end
  for _, child in ipairs(job.details) do
    local other, id = locate(child)
    local state = other:finishedIn(id)
    if state then
      write('ZREM', other.prefix .. state, id)
      other:erase(id, state)
      relatives.childrenDeleted = relatives.childrenDeleted + 1
    end
  end
  bull:erase(job.member, job.part)
  return leaveParent(key, parent)
end

-- deactivate takes a running job from its worker, and returns a refusal if that must not be.
local function deactivate(job, key)
  if not job.forced and call('EXISTS', key .. ':lock') == 1 then
    return TAKEN
  end
  write('DEL', key .. ':lock')
  write('SREM', bull.prefix .. 'stalled', job.member)
  if bull.full and not bull.paused then -- another job may run now
    write('ZADD', bull.prefix .. 'marker', 0, '0')
  end
end

function act(job)
  local key = own().prefix .. job.member
  local name, priority, options, parent, scheduler, group = unpack(call('HMGET', key,
    'name', 'priority', 'opts', 'parentKey', 'rjk', 'gid'))
  priority, parent = tonumber(priority or 0) or 0, parent ~= '' and parent
  take(job)
  local refusal = job.part == 'active' and deactivate(job, key)
  if refusal then
    return refusal
  elseif group then
    return 'it is in a group of BullMQ Pro'
  elseif action == 'delete' then
    if not name and call('EXISTS', key) == 1 then
      return 'its key does not hold a job' -- such as an ID called "meta"
    end
    return delete(job, key, parent, scheduler)
  elseif not name then
    return NO_DATA
  elseif action == 'release' then
    bull:enqueue(job.member, 'active', 0, true)
    bull:emit('stalled', 'jobId', job.member)
  elseif action == 'retry' then
    if job.body ~= '' then
      write('HSET', key, 'data', job.body)
    end
    return retry(job, key, parent, bull.major >= 6 and priority or 0, options)
  else
    write('HSET', key, 'delay', 0)
    bull:enqueue(job.member, 'delayed', priority, false)
  end
end

-- unpauseList puts the jobs of version 5's paused list ahead of those that wait, and returns
-- whether there are any of either kind.
local function unpauseList(paused, wait)
  local parked, waiting = call('LLEN', paused), call('LLEN', wait)
  if parked > 0 and waiting == 0 then
    write('RENAME', paused, wait)
  elseif parked > 0 then
    for first = 0, parked - 1, 1000 do
      write('RPUSH', wait, unpack(call('LRANGE', paused, first, first + 999)))
    end
    write('DEL', paused)
  end
  return parked + waiting > 0
end

-- Like BullMQ, setPaused does not trim the events. A full cluster would take that for a producer's request.
function setPaused(pause)
  local prefix = own().prefix
  if not bull.versioned then
    error({err = 'ERR the queue does not record its version of BullMQ'})
  elseif pause and bull.paused then
    return
  elseif pause then
    write('HSET', prefix .. 'meta', 'paused', 1)
    if bull.major == 5 and unpauseList(prefix .. 'paused', prefix .. 'wait') then
      write('RENAME', prefix .. 'wait', prefix .. 'paused')
    end
    write('DEL', prefix .. 'marker')
    return write('XADD', prefix .. 'events', '*', 'event', 'paused')
  end
  write('HDEL', prefix .. 'meta', 'paused')
  if unpauseList(prefix .. 'paused', prefix .. 'wait') or call('ZCARD', prefix .. 'prioritized') > 0 then
    write('ZADD', prefix .. 'marker', 0, '0')
  else
    -- A delayed job's score is its time in milliseconds, shifted left by 12 bits.
    local score = call('ZRANGE', prefix .. 'delayed', 0, 0, 'WITHSCORES')[2]
    if score then
      write('ZADD', prefix .. 'marker', string.format('%.0f', math.floor(score / 4096)), '1')
    end
  end
  write('XADD', prefix .. 'events', '*', 'event', 'resumed')
end
