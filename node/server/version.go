package server

import (
	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/server/internal/command"
)

// olderRedis is the version of Redis whose behaviour clients can rely on below level 4.
const olderRedis = "7.2.4"

// redisVersion returns the version that HELLO and INFO report. Client libraries decide by it which
// commands and options they send, so it follows the cluster's level and not this node's release.
func (s *Server) redisVersion() string {
	switch {
	case s.opts.RedisVersion != "":
		return s.opts.RedisVersion
	case fsm.FeatureRedis8Version.On(s.opts.LikelyLevel()):
		return command.NewestRedis
	}
	return olderRedis
}
