-- One round of a sample queue's producer and worker, in BullMQ's layout. As one script, it survives a failover whole.
-- The arguments are the time in milliseconds, a random number below 100, the job's name, and the errors that it can have.

local prefix = string.sub(KEYS[1], 1, -#'meta' - 1)
local now, roll, name = tonumber(ARGV[1]), tonumber(ARGV[2]), ARGV[3]
local errors = {unpack(ARGV, 4)}

local MAX_WAITING, MAX_FAILED, MAX_COMPLETED = 500, 200, 50
local DELAY = 45000
local SHIFT = 4096 -- a delayed job's score is its time, shifted left by 12 bits

local function score(time)
  return string.format('%.0f', time * SHIFT)
end

local function produce()
  local id = redis.call('INCR', prefix .. 'id')
  local delay = id % 8 == 0 and DELAY or 0
  local data = cjson.encode({customer = 'cust-' .. id % 97, order = 1000 + id})
  redis.call('HSET', prefix .. id, 'name', name, 'data', data, 'opts', '{"attempts":1}', 'timestamp', ARGV[1], 'delay', delay)
  if delay > 0 then
    redis.call('ZADD', prefix .. 'delayed', score(now + delay), id)
  else
    redis.call('LPUSH', prefix .. 'wait', id)
  end
end

local function promote()
  for _, id in ipairs(redis.call('ZRANGE', prefix .. 'delayed', 0, score(now), 'BYSCORE')) do
    redis.call('ZREM', prefix .. 'delayed', id)
    redis.call('LPUSH', prefix .. 'wait', id)
  end
end

-- record keeps a finished job, and drops the oldest beyond a number.
local function record(state, id, most)
  redis.call('ZADD', prefix .. state, ARGV[1], id)
  if redis.call('ZCARD', prefix .. state) > most then
    local oldest = redis.call('ZPOPMIN', prefix .. state)[1]
    redis.call('DEL', prefix .. oldest, prefix .. oldest .. ':logs')
  end
end

-- A job that has failed before succeeds, so that a retry is seen to work.
local function finish()
  local id = redis.call('RPOP', prefix .. 'active')
  if not id then
    return
  end
  local job = prefix .. id
  redis.call('DEL', job .. ':lock')
  redis.call('HSET', job, 'finishedOn', ARGV[1], 'atm', 1)
  local attempt = redis.call('RPUSH', job .. ':logs', 'started ' .. name .. ' for job ' .. id)
  if attempt == 1 and roll % 10 == 0 then
    local reason = string.format(errors[roll / 10 % #errors + 1], id)
    local stack = 'Error: ' .. reason .. '\n    at ' .. name .. ' (/app/jobs.js:41:11)'
    redis.call('HSET', job, 'failedReason', reason, 'stacktrace', cjson.encode({stack}))
    record('failed', id, MAX_FAILED)
  else
    redis.call('HSET', job, 'returnvalue', '{"ok":true}')
    record('completed', id, MAX_COMPLETED)
  end
end

local function take()
  local id = redis.call('LMOVE', prefix .. 'wait', prefix .. 'active', 'RIGHT', 'LEFT')
  if id then
    redis.call('SET', prefix .. id .. ':lock', 'demo', 'PX', 30000)
    redis.call('HSET', prefix .. id, 'processedOn', ARGV[1])
  end
end

redis.call('HSETNX', KEYS[1], 'version', 'bullmq:6.7.0')
if roll < 80 and redis.call('LLEN', prefix .. 'wait') < MAX_WAITING then
  produce()
end
promote()
finish()
if redis.call('HEXISTS', KEYS[1], 'paused') == 0 then
  take()
end
return 1
