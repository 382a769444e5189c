//go:build clients

package clients

import "testing"

// TestRedisPyCache uses redis-py's client-side cache, which needs RESP3 and Redis 7.4. With any
// Sentinel, redis-py 8.2 reconnects for each command and so caches nothing.
func TestRedisPyCache(t *testing.T) {
	pythonRESP3(t, "redispy_cache.py", []string{"redis-server", "leader", "follower", "cluster"})
}

// TestCoredis sends the commands that coredis refuses by the server's version, and uses its cache.
func TestCoredis(t *testing.T) { pythonRESP3(t, "coredis_tour.py", all) }

func pythonRESP3(t *testing.T, tour string, names []string) {
	interpreter := withRedisPy(t)
	tours(t, names, []int{3}, func(t *testing.T, at target, _ int) {
		program(t, "", nil, interpreter, append([]string{tour, at.mode}, at.addrs...)...)
	})
}
