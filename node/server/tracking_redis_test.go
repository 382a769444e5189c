//go:build redis

package server

import "testing"

// TestTrackingAgreesWithRedis checks what the tests of tracking expect.
func TestTrackingAgreesWithRedis(t *testing.T) {
	socket := realRedis(t).RemoteAddr().String()
	connect := func() *wire { return dialUnix(t, socket) }
	checkTracking(t, connect)
	checkRedirect(t, connect)
}
