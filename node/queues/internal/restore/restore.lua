-- One batch of a restore. KEYS[1] is the ledger. ARGV has its length and life, a nonce, and for each item its ID, its numbers of
-- guards and commands, and those. The reply is the ledger's new length, and for each item "" or why it was left out.

local length, at = tonumber(ARGV[1]), 3
if redis.call('HLEN', KEYS[1]) ~= length then
  return redis.error_reply('TRYAGAIN another restore is writing to this database')
end

local function word()
  at = at + 1
  return ARGV[at]
end

local function command()
  local words = tonumber(word())
  at = at + words
  return unpack(ARGV, at - words + 1, at)
end

-- Returns the command's error, if it has one.
local function write(...)
  local result = redis.pcall(...)
  if type(result) ~= 'table' or not result.err then
    return nil
  elseif not redis.acl_check_cmd(...) then
    local name, key = ...
    return redis.error_reply('NOPERM this user may not run ' .. name .. ' on the key ' .. key)
  end
  return result
end

local done, reply, failure = {}, {length}, nil
while at < #ARGV and not failure do
  local id, guards, commands, refusal = word(), tonumber(word()), tonumber(word()), nil
  for _ = 1, guards do
    local wanted = word()
    if tostring(redis.pcall(command()) or '') ~= wanted then
      refusal = 'has changed during the restore; run it again'
    end
  end
  for _ = 1, commands do
    if refusal or failure then
      command()
    else
      failure = write(command())
    end
  end
  if not refusal and not failure then
    done[#done + 1] = id
  end
  reply[#reply + 1] = refusal or ''
end
if #done > 0 then
  redis.call('HSET', KEYS[1], length, table.concat(done) .. ARGV[3])
  redis.call('EXPIRE', KEYS[1], ARGV[2])
  reply[1] = length + 1
end
return failure or reply
