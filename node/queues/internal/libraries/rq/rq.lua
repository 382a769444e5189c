-- RQ: the effects of requeuing a job from a registry, of Job.delete, and of "rq suspend" and "rq resume".

local prefix = namespace ~= '' and namespace or 'rq:'
local name = string.sub(queue, #namespace + 1)

local function present(field)
  return field and field ~= ''
end

local function delete(id, key, group)
  -- RQ's key for the dependencies does have two colons.
  write('DEL', key, key .. ':dependents', prefix .. 'job::' .. id .. ':dependencies', prefix .. 'results:' .. id)
  local executions = call('ZRANGE', prefix .. 'executions:' .. id, 0, -1)
  for _, execution in ipairs(executions) do
    write('DEL', prefix .. 'execution:' .. id .. ':' .. execution)
  end
  if #executions > 0 then
    write('DEL', prefix .. 'executions:' .. id)
  end
  if present(group) and call('SISMEMBER', prefix .. 'group:' .. group, id) == 1 then
    write('SREM', prefix .. 'group:' .. group, id)
  end
end

local stateOf = {queued = 'waiting', scheduled = 'delayed', started = 'running', deferred = 'deferred'}

-- RQ leaves a job's old entry in place when its ID is enqueued again.
local function reused(job, status)
  local state = job.key == prefix .. 'deferred:' .. name and 'deferred' or ARGV[4] -- those are among the delayed, too
  return (stateOf[status] or state) ~= state or status == 'finished' and state == 'failed'
end

-- shared returns whether the job's data also serve a run that has begun, or another entry of the list.
local function shared(job)
  if ARGV[4] == 'running' then
    return call('ZCARD', prefix .. 'executions:' .. job.id) > (job.execution and 1 or 0)
  end
  return ARGV[4] ~= 'failed' and (call('EXISTS', prefix .. 'executions:' .. job.member) == 1 or call('ZSCORE', prefix .. 'wip:' .. name, job.member))
    or job.details[1] == 'repeats' and call('LPOS', job.key, job.member, 'RANK', 2)
end

-- identify sets job.id, and job.execution if the member has one. See executionSuffix.
local function identify(job)
  local id, execution = string.match(job.member, '^(.*):(' .. string.rep('%x', 32) .. ')$')
  if ARGV[4] == 'running' and id then
    job.id, job.execution = id, execution
  else
    job.id = job.member
  end
end

local function endExecution(job)
  local key = prefix .. 'execution:' .. job.member
  local worker = call('HMGET', key, 'worker_name')[1]
  write('DEL', key)
  write('ZREM', prefix .. 'executions:' .. job.id, job.execution)
  if present(worker) then
    write('SREM', prefix .. 'worker:' .. worker .. ':executions', job.member)
  end
end

function act(job)
  identify(job)
  local key = prefix .. 'job:' .. job.id
  local origin, ttl, group, limited, atFront, atFrontOnRetry, ended, status = unpack(call('HMGET', key,
    'origin', 'ttl', 'group_id', 'rate_limit_key', 'enqueue_at_front', 'enqueue_at_front_on_retry', 'ended_at', 'status'))
  if present(limited) then
    return "it has a rate limit, which only RQ's own tools can keep"
  elseif origin and origin ~= name then
    return 'it belongs to another queue'
  end
  take(job)
  if job.execution then
    endExecution(job)
  end
  if ARGV[4] == 'running' and job.holder ~= 'zset' and status == 'queued' then
    status = 'started' -- a worker has taken it, and was about to say so
  end
  if action == 'release' and origin and status ~= 'started' then
    return GONE
  elseif action == 'retry' and reused(job, status) then
    return 'its ID was enqueued again since it failed'
  elseif action == 'delete' and (reused(job, status) or shared(job)) then
    return
  elseif action == 'delete' then
    return delete(job.id, key, group)
  elseif not origin then
    return NO_DATA
  end

  write('HSET', key, 'status', 'queued', 'enqueued_at', nowISO)
  if job.body ~= '' then
    write('HSET', key, 'data', job.body)
  end
  if action == 'retry' then
    write('HSET', key, 'started_at', '', 'ended_at', '')
    write('HDEL', key, 'exc_info')
  end
  -- A failed job expires with its failure_ttl, which must not happen while it waits.
  if string.match(ttl or '', '^[1-9]%d*$') then
    write('EXPIRE', key, ttl)
  else
    write('PERSIST', key)
  end
  for _, links in ipairs({key .. ':dependents', prefix .. 'job::' .. job.id .. ':dependencies'}) do
    write('PERSIST', links)
  end
  local first = action == 'release' or action == 'run' and (atFront == '1' or atFrontOnRetry == '1' and present(ended))
  write(first and 'LPUSH' or 'RPUSH', prefix .. 'queue:' .. name, job.id)
end

function setPaused(paused)
  if paused then
    write('SET', prefix .. 'suspended', 1)
  else
    write('DEL', prefix .. 'suspended')
  end
end
