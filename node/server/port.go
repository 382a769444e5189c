package server

import "github.com/trivetdb/trivet/node/server/internal/client"

// A Port describes a listener to Serve. Package node/server/internal/client explains its fields.
type Port = client.Port

// The values of Port.Name.
const (
	RedisPort    = client.RedisPort
	RedisTLSPort = client.RedisTLSPort
	ClassicPort  = client.ClassicPort
	SentinelPort = client.SentinelPort
)

// LocalPort returns the Port of clients that come by HTTP or by the operator's socket. They are told what
// those of the main Redis port are.
func (s *Server) LocalPort() Port { return Port{Name: RedisPort, RedisTLS: s.opts.TLS} }
