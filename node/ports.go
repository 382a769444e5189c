package node

import (
	"errors"
	"fmt"
	"net"

	"github.com/trivetdb/trivet/node/server"
)

// Off is the listen address of a port that stays closed.
const Off = "off"

func isOpen(addr string) bool { return addr != "" && addr != Off }

// A clientPort is a port that the server answers on.
type clientPort struct {
	server.Port
	listen   string // host:port
	announce string // host:port that clients are told; "" for the default
}

// clientPorts returns the open ones. The first is the main Redis port: --redis, unless that is off.
//
// The main port has TLS if there is a certificate, unless the node has a second Redis port for that. The classic port
// always follows the main one, and the Sentinel port by default, so that no plain port is left by accident.
func (c *Config) clientPorts() (ports []clientPort) {
	both := isOpen(c.Redis) && isOpen(c.RedisTLS)
	mainTLS := c.TLS.Cert != "" && !both
	sentinelTLS := c.SentinelTLS == "yes" || c.SentinelTLS == "" && mainTLS
	for _, p := range []clientPort{
		{server.Port{Name: server.RedisPort, TLS: mainTLS, RedisTLS: mainTLS}, c.Redis, c.Announce},
		{server.Port{Name: server.RedisTLSPort, TLS: true, RedisTLS: true}, c.RedisTLS, c.AnnounceTLS},
		{server.Port{Name: server.ClassicPort, TLS: mainTLS, RedisTLS: mainTLS, Classic: true}, c.Classic, ""},
		{server.Port{Name: server.SentinelPort, TLS: sentinelTLS, RedisTLS: mainTLS || sentinelTLS, Sentinel: true, Public: c.SentinelAuth == "no"}, c.Sentinel, c.AnnounceSentinel},
	} {
		if isOpen(p.listen) {
			ports = append(ports, p)
		}
	}
	return ports
}

// portConflicts returns an error for each flag about the clients' ports that contradicts another.
func (c *Config) portConflicts() (faults []error) {
	for _, rule := range []struct {
		broken bool
		why    string
	}{
		{!isOpen(c.Redis) && !isOpen(c.RedisTLS), "redis is off and redis-tls is not given: clients would have no port"},
		{isOpen(c.RedisTLS) && c.TLS.Cert == "", "redis-tls needs tls-cert-file and tls-key-file"},
		{isOpen(c.Sentinel) && c.SentinelTLS == "yes" && c.TLS.Cert == "", "sentinel-tls yes needs tls-cert-file and tls-key-file"},
		{!isOpen(c.Redis) && c.Announce != "" && c.AnnounceTLS == "", "announce is the address of redis, which is off: use announce-tls"},
		{!isOpen(c.RedisTLS) && c.AnnounceTLS != "", "announce-tls is the address of redis-tls, which is not given: use announce for the port of redis, with or without TLS"},
		{!isOpen(c.Sentinel) && c.AnnounceSentinel != "", "announce-sentinel is the address of sentinel, which is not given"},
	} {
		if rule.broken {
			faults = append(faults, errors.New(rule.why))
		}
	}
	ports := c.clientPorts()
	for i, p := range ports {
		for _, earlier := range ports[:i] {
			if overlap(earlier.listen, p.listen) {
				faults = append(faults, fmt.Errorf("%s %s and %s %s are the same port: give each its own", earlier.Name, earlier.listen, p.Name, p.listen))
			}
		}
	}
	return faults
}

// overlap reports whether two listen addresses certainly exclude each other.
func overlap(a, b string) bool {
	hostA, portA, errA := net.SplitHostPort(a)
	hostB, portB, errB := net.SplitHostPort(b)
	if errA != nil || errB != nil || portA != portB || portA == "0" || portA == "" {
		return false
	}
	return hostA == hostB || hostA == "" || hostB == ""
}
