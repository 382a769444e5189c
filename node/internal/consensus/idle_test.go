package consensus

import (
	"reflect"
	"testing"
	"testing/synctest"
	"time"
)

// TestIdleConnectionsClose has a leader step down. It would notice that a member is gone only by sending to it, so it
// would keep its connections to each member that is replaced from then on.
func TestIdleConnectionsClose(t *testing.T) {
	run(t, 3, func(t *testing.T, c *cluster) {
		old := c.leader()
		connected := func() int {
			synctest.Wait()
			return reflect.ValueOf(old.out.sender).Elem().FieldByName("idle").Len()
		}
		old.writeSome(3)
		time.Sleep(3 * time.Minute)
		if n := connected(); n != 2 {
			t.Fatalf("the leader is connected to %d members", n)
		}
		if !old.StepDown(t.Context()) {
			t.Fatal("it did not step down")
		}
		time.Sleep(3 * time.Minute)
		if n := connected(); n != 0 {
			t.Errorf("the former leader is still connected to %d members", n)
		}
	})
}
