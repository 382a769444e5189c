package wide

// A request that removes something also adds it, so that the data keeps its size.

func stringOperations() []Operation {
	small := each(keys, "SET k# $100;")
	bitmaps := "SET a $65536; SET b $65536"
	dense := "PFADD a" + each(20_000, "a#") + "; PFADD b" + each(20_000, "b#")
	return []Operation{
		pipelined.row("GET", small, "GET k#"),
		single.row("GET, not pipelined", small, "GET k#"),
		pipelined.row("GET of a missing key", "", "GET k#"),
		single.row("GET of 100 KB", each(20, "SET k# $100000;"), "GET k7"),
		pipelined.row("SET", "", "SET k# $100"),
		single.row("SET, not pipelined", "", "SET k# $100"),
		pipelined.row("SET of 4 KB", "", "SET k# $4000"),
		single.row("SET of 100 KB", "", "SET k# $100000"),
		pipelined.row("SET with EX", "", "SET k# $100 EX 1000"),
		pipelined.row("SET NX of a key that exists", small, "SET k# $100 NX"),
		pipelined.row("a lock: SET NX PX, DEL", "", "SET k# $20 NX PX 30000; DEL k#"),
		pipelined.row("SET and GET in turn", "", "SET k# $100; GET k#"),
		pipelined.row("MGET of 20", small, "MGET"+each(20, "k#")),
		pipelined.row("MSET of 20", "", "MSET"+each(20, "k# $100")),
		pipelined.row("GETEX", small, "GETEX k# EX 1000"),
		pipelined.row("SET, GETDEL", "", "SET k# $100; GETDEL k#"),
		pipelined.row("INCR", "", "INCR k#"),
		pipelined.row("INCRBYFLOAT", "", "INCRBYFLOAT k# 0.25"),
		pipelined.row("APPEND", "", "APPEND k# $10"),
		pipelined.row("SETRANGE in 64 KB", bitmaps, "SETRANGE a # $10"),
		pipelined.row("GETRANGE in 64 KB", bitmaps, "GETRANGE a # 1200"),
		pipelined.row("STRLEN", small, "STRLEN k#"),
		single.row("LCS of 200 bytes", "SET a $200; SET b $200", "LCS a b"),
		pipelined.row("SETBIT", bitmaps, "SETBIT a 1# 1; SETBIT a 1# 0"),
		pipelined.row("GETBIT", bitmaps, "GETBIT a #"),
		pipelined.row("BITCOUNT of 64 KB", bitmaps, "BITCOUNT a"),
		pipelined.row("BITPOS in 64 KB", "SETBIT a 500000 1", "BITPOS a 1"),
		single.row("BITOP of 64 KB", bitmaps, "BITOP XOR c a b"),
		pipelined.row("BITFIELD", bitmaps, "BITFIELD a INCRBY u8 # 1 GET u16 8"),
		pipelined.row("PFADD, dense", dense, "PFADD a e#"),
		pipelined.row("PFADD, sparse", "", "PFADD a e#"),
		pipelined.row("PFCOUNT", dense, "PFCOUNT a"),
		single.row("PFCOUNT of 2", dense, "PFCOUNT a b"),
		single.row("PFMERGE of 2", dense, "PFMERGE c a b"),
	}
}

func listOperations() []Operation {
	jobs := "RPUSH l" + each(keys, "$200")
	names := "RPUSH l" + each(keys, "e#")
	return []Operation{
		pipelined.row("LPUSH, RPOP", jobs, "LPUSH l $200; RPOP l"),
		single.row("LPUSH, RPOP, not pipelined", jobs, "LPUSH l $200; RPOP l"),
		single.row("LPUSH, RPOP of 20 KB", "", "LPUSH l $20000; RPOP l"),
		single.row("LPUSH, RPOP of 100 jobs", jobs, "LPUSH l"+each(100, "$200")+"; RPOP l 100"),
		pipelined.row("LPUSH, LLEN", "", "LPUSH l# $20; LLEN l#"),
		pipelined.row("LPUSH, BRPOP", jobs, "LPUSH l $200; BRPOP l 1"),
		single.row("LPUSH, BRPOP, not pipelined", jobs, "LPUSH l $200; BRPOP l 1"),
		single.row("RPOP of an empty list", "", "RPOP l"),
		pipelined.row("LPUSH, LMPOP", jobs, "LPUSH l $200; LMPOP 3 a b l RIGHT"),
		pipelined.row("LPUSH, LTRIM", jobs, "LPUSH l $200; LTRIM l 0 999"),
		pipelined.row("LMOVE", jobs, "LMOVE l l RIGHT LEFT"),
		pipelined.row("LLEN", jobs, "LLEN l"),
		pipelined.row("LINDEX", jobs, "LINDEX l #"),
		pipelined.row("LSET", jobs, "LSET l # $200"),
		pipelined.row("LRANGE of 100", jobs, "LRANGE l 0 99"),
		single.row("LRANGE of 1,000", jobs, "LRANGE l 0 -1"),
		pipelined.row("LPOS in 1,000", names, "LPOS l e#"),
		pipelined.row("LREM, RPUSH in 1,000", names, "LREM l 1 e#; RPUSH l e#"),
		pipelined.row("LINSERT, LREM in 1,000", names, "LINSERT l BEFORE e# x; LREM l 1 x"),
	}
}

func hashOperations() []Operation {
	small := each(keys, "HSET h# name $20 data $200 state waiting tries 0 time 1700000000;")
	large := "HSET h" + each(keys, "f# $50")
	return []Operation{
		pipelined.row("HSET of 5 fields", "", "HSET h# name $20 data $200 state waiting tries 0 time 1700000000"),
		pipelined.row("HSET, HDEL in 1,000", large, "HSET h x# $50; HDEL h x#"),
		pipelined.row("HSET, DEL", "", "HSET h# name $20 data $200; DEL h#"),
		pipelined.row("HGET", small, "HGET h# data"),
		pipelined.row("HGET in 1,000", large, "HGET h f#"),
		pipelined.row("HMGET", small, "HMGET h# name state tries"),
		pipelined.row("HGETALL of 5", small, "HGETALL h#"),
		single.row("HGETALL of 1,000", large, "HGETALL h"),
		single.row("HKEYS of 1,000", large, "HKEYS h"),
		pipelined.row("HINCRBY", small, "HINCRBY h# tries 1"),
		pipelined.row("HEXPIRE", large, "HEXPIRE h 1000 FIELDS 1 f#"),
		pipelined.row("HRANDFIELD of 10", large, "HRANDFIELD h 10"),
		pipelined.row("HSCAN of 100", large, "HSCAN h 0 COUNT 100"),
	}
}

func setOperations() []Operation {
	sets := "SADD a" + each(keys, "m#") + "; SADD b" + each(keys, "m#0")
	return []Operation{
		pipelined.row("SADD, SREM", sets, "SADD a x#; SREM a x#"),
		pipelined.row("SADD of a member that exists", sets, "SADD a m#"),
		pipelined.row("SADD, SPOP", sets, "SADD a x#; SPOP a"),
		pipelined.row("SISMEMBER", sets, "SISMEMBER a m#"),
		pipelined.row("SMOVE", sets, "SMOVE a c m#; SMOVE c a m#"),
		pipelined.row("SRANDMEMBER of 10", sets, "SRANDMEMBER a 10"),
		pipelined.row("SSCAN of 100", sets, "SSCAN a 0 COUNT 100"),
		single.row("SMEMBERS of 1,000", sets, "SMEMBERS a"),
		single.row("SINTER of 1,000", sets, "SINTER a b"),
		single.row("SUNION of 1,000", sets, "SUNION a b"),
		single.row("SDIFFSTORE of 1,000", sets, "SDIFFSTORE c a b"),
	}
}

func sortedSetOperations() []Operation {
	sets := "ZADD z" + each(10*keys, "# m#") + "; ZADD a" + each(keys, "# m#") + "; ZADD b" + each(keys, "# m#0")
	places := "GEOADD g" + each(keys, "13.# 52.#7 p#")
	return []Operation{
		pipelined.row("ZADD, ZREM", sets, "ZADD z #.5 x#; ZREM z x#"),
		pipelined.row("ZADD, ZPOPMIN", sets, "ZADD z -1 x#; ZPOPMIN z"),
		pipelined.row("ZADD, ZREMRANGEBYSCORE", sets, "ZADD z -1 x#; ZREMRANGEBYSCORE z -inf -1"),
		single.row("ZADD of 100, DEL", "", "ZADD n"+each(100, "#.5 m#")+"; DEL n"),
		pipelined.row("ZINCRBY", sets, "ZINCRBY z 3 m#"),
		pipelined.row("ZSCORE", sets, "ZSCORE z m#"),
		pipelined.row("ZRANK", sets, "ZRANK z m#"),
		pipelined.row("ZCOUNT", sets, "ZCOUNT z # 5000"),
		pipelined.row("ZRANGEBYSCORE of 1", sets, "ZRANGEBYSCORE z -inf # LIMIT 0 1"),
		pipelined.row("ZRANGE of 100 with scores", sets, "ZRANGE z 100 199 WITHSCORES"),
		pipelined.row("ZSCAN of 100", sets, "ZSCAN z 0 COUNT 100"),
		single.row("ZUNIONSTORE of 1,000", sets, "ZUNIONSTORE c 2 a b"),
		single.row("ZINTER of 1,000", sets, "ZINTER 2 a b"),
		single.row("ZRANGESTORE of 1,000", sets, "ZRANGESTORE c a 0 -1"),
		pipelined.row("GEOADD", places, "GEOADD g 13.# 52.5 x; ZREM g x"),
		pipelined.row("GEODIST", places, "GEODIST g p1 p#"),
		single.row("GEOSEARCH", places, "GEOSEARCH g FROMLONLAT 13.5 52.5 BYRADIUS 10 km ASC COUNT 10"),
	}
}

func streamOperations() []Operation {
	entries := each(keys, "XADD s 1-1# job $200;") + "XGROUP CREATE s g 0"
	pending := entries + "; XREADGROUP GROUP g c STREAMS s >"
	return []Operation{
		pipelined.row("XADD with MAXLEN", "", "XADD s MAXLEN ~ 10000 * job $200"),
		pipelined.row("XADD, XREADGROUP", pending, "XADD s MAXLEN ~ 10000 * job $200; XREADGROUP GROUP g c NOACK COUNT 1 STREAMS s >"),
		single.row("XREADGROUP that finds nothing", pending, "XREADGROUP GROUP g c COUNT 1 STREAMS s >"),
		pipelined.row("XCLAIM, XACK", pending, "XCLAIM s g d 0 1-1# FORCE; XACK s g 1-1#"),
		pipelined.row("XAUTOCLAIM of 10", pending, "XAUTOCLAIM s g d 0 1-1# COUNT 10"),
		pipelined.row("XPENDING of 10", pending, "XPENDING s g - + 10"),
		pipelined.row("XRANGE of 100", entries, "XRANGE s - + COUNT 100"),
		pipelined.row("XREAD of 10", entries, "XREAD COUNT 10 STREAMS s 1-1#"),
		pipelined.row("XINFO STREAM", entries, "XINFO STREAM s"),
	}
}

func keyOperations() []Operation {
	many := each(10*keys, "SET k# $20;")
	numbers := "RPUSH l" + each(keys/4, "7# #3 91# #")
	hash := "HSET h" + each(100, "f# $50")
	return []Operation{
		pipelined.row("EXISTS", many, "EXISTS k#"),
		pipelined.row("TYPE, TTL", many, "TYPE k#; TTL k#"),
		pipelined.row("EXPIRE", many, "EXPIRE k# 1000"),
		pipelined.row("RENAME", many, "SET a $20; RENAME a k#"),
		pipelined.row("COPY of 100 fields", hash, "COPY h c REPLACE"),
		pipelined.row("DUMP of 100 fields", hash, "DUMP h"),
		pipelined.row("MEMORY USAGE", hash, "MEMORY USAGE h"),
		pipelined.row("RANDOMKEY", many, "RANDOMKEY"),
		pipelined.row("SCAN of 100", many, "SCAN 0 COUNT 100 MATCH k1*"),
		single.row("KEYS of 10,000", many, "KEYS k12*"),
		single.row("SORT of 1,000", numbers, "SORT l"),
		single.row("SORT ALPHA with LIMIT", numbers, "SORT l ALPHA LIMIT 0 10"),
		pipelined.row("MULTI of 3 writes", "", "MULTI; SET k# $100; INCR n; EXPIRE k# 1000; EXEC"),
		single.row("MULTI of 3 writes, not pipelined", "", "MULTI; SET k# $100; INCR n; EXPIRE k# 1000; EXEC"),
		single.row("MULTI of 3 reads", many, "MULTI; GET k#; TTL k#; EXISTS n; EXEC"),
		single.row("WATCH, MULTI", "", "WATCH k#; MULTI; SET k# $100; EXEC"),
	}
}
