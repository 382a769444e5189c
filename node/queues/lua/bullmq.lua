-- BullMQ 5 and 6: the effects of Job.retry, Job.promote, Job.remove, Queue.pause and Queue.resume.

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
      major = tonumber(string.match(version or '', '^bullmq:(%d+)%.') or 0),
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

local function retry(id, key, parent, priority, options)
  write('HDEL', key, 'failedReason', 'finishedOn', 'processedOn')
  local readable, decoded = pcall(cjson.decode, options or '{}')
  bull:enqueue(id, 'failed', priority, readable and type(decoded) == 'table' and decoded.lifo == true)
  -- A parent that has recorded the failure depends on the job again.
  if not parent or call('EXISTS', parent) == 0 then
    return
  elseif call('ZSCORE', parent .. ':unsuccessful', key) then
    write('ZREM', parent .. ':unsuccessful', key)
  elseif call('HEXISTS', parent .. ':failed', key) == 1 then
    write('HDEL', parent .. ':failed', key)
  else
    return
  end
  write('SADD', parent .. ':dependencies', key)
end

-- leaveParent ends a parent's dependency on a job. Without dependencies, the parent can run.
local function leaveParent(key, parent)
  local dependencies = parent .. ':dependencies'
  if call('SISMEMBER', dependencies, key) == 0 then
    return
  end
  write('SREM', dependencies, key)
  local name, id = string.match(parent, '^(.*):([^:]*)$')
  if name and call('SCARD', dependencies) == 1 and call('ZSCORE', name .. ':waiting-children', id) then
    write('ZREM', name .. ':waiting-children', id)
    local other = open(name)
    other.major = other:known() and other.major or bull.major -- a FlowProducer records no version
    other:enqueue(id, 'waiting-children', 0, true)
  end
end

local function delete(job, key, parent, scheduler, deduplication)
  local due = scheduler and call('ZSCORE', bull.prefix .. 'repeat', scheduler)
  if due and job.member == 'repeat:' .. scheduler .. ':' .. due then
    return 'it is the next run of a job scheduler'
  elseif call('EXISTS', key .. ':lock') == 1 then
    return 'a worker has locked it'
  elseif call('EXISTS', key .. ':dependencies') == 1 then
    return 'it has unfinished children'
  end
  write('DEL', key, key .. ':logs', key .. ':processed', key .. ':failed', key .. ':unsuccessful')
  if deduplication and call('GET', bull.prefix .. 'de:' .. deduplication) == job.member then
    write('DEL', bull.prefix .. 'de:' .. deduplication, bull.prefix .. 'dn:' .. deduplication)
  end
  if parent then
    leaveParent(key, parent)
  end
  bull:emit('removed', 'jobId', job.member, 'prev', job.part)
end

function act(job)
  local key = own().prefix .. job.member
  local name, priority, options, parent, scheduler, deduplication = unpack(call('HMGET', key,
    'name', 'priority', 'opts', 'parentKey', 'rjk', 'deid'))
  priority, parent = tonumber(priority or 0) or 0, parent ~= '' and parent
  take(job)
  if action == 'delete' then
    if not name and call('EXISTS', key) == 1 then
      return 'its key does not hold a job' -- such as an ID called "meta"
    end
    return delete(job, key, parent, scheduler, deduplication)
  elseif not name then
    return NO_DATA
  elseif action == 'retry' then
    retry(job.member, key, parent, bull.major >= 6 and priority or 0, options)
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

function setPaused(pause)
  local prefix = own().prefix
  if pause and bull.paused then
    return
  elseif pause then
    write('HSET', prefix .. 'meta', 'paused', 1)
    if bull.major == 5 and unpauseList(prefix .. 'paused', prefix .. 'wait') then
      write('RENAME', prefix .. 'wait', prefix .. 'paused')
    end
    write('DEL', prefix .. 'marker')
    return bull:emit('paused')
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
  bull:emit('resumed')
end
