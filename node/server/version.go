package server

import "cmp"

// newestRedis is the version of Redis whose behaviour clients can rely on.
const newestRedis = "8.8.0"

// redisVersion returns the version that HELLO and INFO report. Client libraries decide by it which
// commands and options they send.
func (s *Server) redisVersion() string { return cmp.Or(s.opts.RedisVersion, newestRedis) }
