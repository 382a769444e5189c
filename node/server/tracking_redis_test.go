//go:build redis

package server

import "testing"

// TestTrackingAgreesWithRedis checks what the tests of tracking expect.
func TestTrackingAgreesWithRedis(t *testing.T) {
	addr := realRedis(t).RemoteAddr().String()
	connect := func() *wire { return dial(t, addr) }
	checkTracking(t, connect)
	checkRedirect(t, connect)
	checkUnsubscribeInMulti(t, connect)
}
