package server

import "github.com/trivetdb/trivet/fsm"

// The versions of Redis whose behaviour clients can rely on.
const (
	newestRedis = "8.8.0" // from level 4 on
	olderRedis  = "7.2.4"
)

// redisVersion returns the version that HELLO and INFO report. Client libraries decide by it which
// commands and options they send, so it follows the cluster's level and not this node's release.
func (s *Server) redisVersion() string {
	switch {
	case s.opts.RedisVersion != "":
		return s.opts.RedisVersion
	case fsm.FeatureRedis8Version.On(s.opts.LikelyLevel()):
		return newestRedis
	}
	return olderRedis
}
