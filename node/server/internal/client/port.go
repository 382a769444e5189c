package client

// A Port describes the listener that a client came in on.
type Port struct {
	Name     string // for metrics: one of PortNames
	Addr     string // that INFO reports as the server's own; "" for that of the main Redis port
	TLS      bool   // its clients speak TLS
	RedisTLS bool   // they are told the Redis ports that have TLS, instead of the plain ones
	Classic  bool   // they speak a classic dialect
	Sentinel bool   // it answers only what a Sentinel does
	Public   bool   // it is a Sentinel port whose questions need no login
}

// The names of ports, which are those of their flags.
const (
	RedisPort    = "redis"
	RedisTLSPort = "redis-tls"
	ClassicPort  = "classic"
	SentinelPort = "sentinel"
)

// PortNames lists them.
var PortNames = []string{RedisPort, RedisTLSPort, ClassicPort, SentinelPort}
