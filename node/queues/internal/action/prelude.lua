-- trivet job action
--
-- The node recognizes the line above, and writes ARGV[1] to ARGV[6] and the first two elements of
-- the reply to its log. See node/server/jobaudit.go.
--
-- ARGV is the action, library, queue, state, some IDs, the destination of a move, the time in
-- Unix milliseconds and in ISO 8601, the rule for parents, "act" or "rehearse", the namespace, and then
-- the fields of each job that main.lua reads. The reply is the number of jobs done, an error or "", the three
-- numbers of relatives, and for each job 1 if it is done, 0 if it was gone, or why it was left alone.
-- A rehearsal leaves out the writes, and replies {parent} instead of 1 if they would free a parent of a child.
--
-- A script cannot undo its writes. So a library's act(job) only reads, and lists its writes with
-- write(). They run once all of them are known to be allowed and to fit the types of their keys.

local action, library, queue = ARGV[1], ARGV[2], ARGV[3]
local nowMillis, nowISO, parentRule = ARGV[7], ARGV[8], ARGV[9]
local rehearsal = ARGV[10] == 'rehearse'
local namespace = ARGV[11] -- the start of the queue's name, or ''
local freed = {} -- children that this rehearsal would have taken off each parent
local writes
local relatives -- what the writes do to other jobs than the one at hand

local typeFor = {LPUSH = 'list', RPUSH = 'list', ZADD = 'zset', SADD = 'set', XADD = 'stream', HSET = 'hash'}
local checked = {}

-- permit fails unless the user may run a command. The server's own error names no key.
local function permit(...)
  local command, key = ...
  if command == 'QUEUE' or command == 'XINFO' then
    key = select(3, ...)
  end
  if not redis.acl_check_cmd(...) then
    error({err = 'NOPERM this user may not run ' .. command .. ' on the key ' .. key})
  end
end

local function call(...)
  local reply = redis.pcall(...)
  if type(reply) == 'table' and reply.err then
    permit(...)
    error(reply)
  end
  return reply
end

local function write(...)
  permit(...)
  local command, key = ...
  local wanted = typeFor[command]
  if wanted and checked[key] ~= wanted then
    local found = call('TYPE', key).ok
    if found ~= wanted and found ~= 'none' then
      error({err = 'WRONGTYPE ' .. key .. ' is a ' .. found .. ', but should be a ' .. wanted})
    end
    checked[key] = wanted
  end
  writes[#writes + 1] = {...}
end

-- take lists the removal of a job from its state. It must be the first write: if it removes
-- nothing, the job is gone and the other writes are dropped.
local function take(job)
  if job.holder == 'zset' then
    write('ZREM', job.key, job.member)
  elseif job.holder == 'set' then
    write('SREM', job.key, job.member)
  elseif job.holder == 'hash' then
    write('HDEL', job.key, job.member)
  elseif job.holder == 'stream' then
    write('XDEL', job.key, job.member)
  elseif job.holder == 'lease' then
    write('QUEUE', 'DONE', job.key, job.member)
  else
    write('LREM', job.key, job.holder == 'front' and 1 or -1, job.member)
  end
end

local GONE = 0
local NO_DATA = 'its data is missing'
local TAKEN = 'a worker has taken it again' -- unless job.forced says that the user was warned of a live worker

-- A library defines act, and setPaused if it can pause. act returns nothing, GONE, or a refusal.
local act, setPaused

