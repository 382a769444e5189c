//go:build clients

package clients

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/test/cluster"
)

// TestSentinelPort has clients find a cluster that needs a password, without sending that to the Sentinels. They follow a failover.
func TestSentinelPort(t *testing.T) {
	const password = "only for the primary"
	interpreter := withRedisPy(t)
	c := cluster.Start(t, 3, "--sentinel", "127.0.0.1:0")
	leader := c.Settled()
	status, err := leader.Status(t.Context())
	same(t, "RAFT STATUS", err, nil)
	var sentinels []string
	for _, m := range status.Members {
		sentinels = append(sentinels, m.SentinelPlain)
	}
	admin := leader.Client()
	defer admin.Close()
	same(t, "ACL SETUSER", admin.Do(t.Context(), "ACL", "SETUSER", "default", ">"+password).Err(), nil)

	program(t, "", nil, interpreter, append([]string{"sentinelport.py", password}, sentinels...)...)
	var clients []*redis.Client
	for _, protocol := range both {
		for _, sentinelPassword := range []string{"", password, "that of the former Sentinels"} {
			client := redis.NewFailoverClient(&redis.FailoverOptions{
				MasterName: "mymaster", SentinelAddrs: sentinels, Password: password, SentinelPassword: sentinelPassword, Protocol: protocol, ReadTimeout: time.Minute,
			})
			defer client.Close()
			clients = append(clients, client)
			same(t, fmt.Sprintf("LINDEX with %q for Sentinels", sentinelPassword), client.LIndex(t.Context(), "jobs", 0).Val(), "redis-py")
		}
	}

	operator := redis.NewSentinelClient(&redis.Options{Addr: sentinels[0], Password: password, ReadTimeout: time.Minute})
	defer operator.Close()
	same(t, "SENTINEL FAILOVER", operator.Failover(t.Context(), "mymaster").Err(), nil)
	for _, client := range clients {
		c.Until("a client is at the new leader", cluster.Patience, func(ctx context.Context) bool {
			info := client.Info(ctx, "server", "replication").Val()
			return strings.Contains(info, "role:master") && !strings.Contains(info, "tcp_port:"+port(leader.Redis)+"\r")
		})
	}
}
