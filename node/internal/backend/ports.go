package backend

// Ports has a member's addresses for clients, as host:port, by whether they speak TLS. A port that is closed has "".
// Versions that have only one Redis port leave all fields empty.
type Ports struct {
	RedisPlain    string `json:"redis_plain,omitempty"`
	RedisTLS      string `json:"redis_tls,omitempty"`
	SentinelPlain string `json:"sentinel_plain,omitempty"`
	SentinelTLS   string `json:"sentinel_tls,omitempty"`
}

// RedisFor returns where a Redis client with or without TLS reaches the member, or "" if it cannot.
func (m Member) RedisFor(tls bool) string {
	switch {
	case m.RedisPlain == "" && m.RedisTLS == "": // an older version does not say which kind its port is
		return m.Redis
	case tls:
		return m.RedisTLS
	}
	return m.RedisPlain
}

// ClassicFor is RedisFor for a classic client. The classic port has TLS if the member's main Redis port has.
func (m Member) ClassicFor(tls bool) string {
	if m.RedisFor(tls) != m.Redis {
		return ""
	}
	return m.Classic
}

// SentinelFor is RedisFor for the Sentinel port.
func (p Ports) SentinelFor(tls bool) string {
	if tls {
		return p.SentinelTLS
	}
	return p.SentinelPlain
}

// LeaderRedisFor is Member.RedisFor for the leader.
func (s *Status) LeaderRedisFor(tls bool) string {
	return Member{Redis: s.LeaderRedis, Ports: s.LeaderPorts}.RedisFor(tls)
}
