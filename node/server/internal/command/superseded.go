package command

// superseded are the commands that COMMAND DOCS calls deprecated, as Redis does, with the version
// of Redis that has a replacement. They keep working.
var superseded = map[string]struct{ since, by string }{
	"BRPOPLPUSH":           {"6.2.0", "`BLMOVE`"},
	"CLUSTER|SLAVES":       {"5.0.0", "`CLUSTER REPLICAS`"},
	"CLUSTER|SLOTS":        {"7.0.0", "`CLUSTER SHARDS`"},
	"GEORADIUS":            {"6.2.0", "`GEOSEARCH` or `GEOSEARCHSTORE`"},
	"GEORADIUSBYMEMBER":    {"6.2.0", "`GEOSEARCH` or `GEOSEARCHSTORE`"},
	"GEORADIUSBYMEMBER_RO": {"6.2.0", "`GEOSEARCH`"},
	"GEORADIUS_RO":         {"6.2.0", "`GEOSEARCH`"},
	"GETSET":               {"6.2.0", "`SET`"},
	"HMSET":                {"4.0.0", "`HSET`"},
	"PSETEX":               {"2.6.12", "`SET`"},
	"QUIT":                 {"7.2.0", "closing the connection"},
	"RPOPLPUSH":            {"6.2.0", "`LMOVE`"},
	"SETEX":                {"2.6.12", "`SET`"},
	"SETNX":                {"2.6.12", "`SET`"},
	"SLAVEOF":              {"5.0.0", "`REPLICAOF`"},
	"SUBSTR":               {"2.0.0", "`GETRANGE`"},
	"ZRANGEBYLEX":          {"6.2.0", "`ZRANGE`"},
	"ZRANGEBYSCORE":        {"6.2.0", "`ZRANGE`"},
	"ZREVRANGE":            {"6.2.0", "`ZRANGE`"},
	"ZREVRANGEBYLEX":       {"6.2.0", "`ZRANGE`"},
	"ZREVRANGEBYSCORE":     {"6.2.0", "`ZRANGE`"},
}
