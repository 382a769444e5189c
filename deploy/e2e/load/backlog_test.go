package load

import (
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

// TestBacklog gets back what it pushed, and notices a job that is missing, repeated or changed.
func TestBacklog(t *testing.T) {
	addr, _ := startNode(t)
	c, ctx := redis.NewClient(&redis.Options{Addr: addr}), t.Context()
	defer c.Close()
	for end := time.Now().Add(time.Minute); c.Del(ctx, BacklogKey).Err() != nil; time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the node takes no writes")
		}
	}
	for want, damage := range map[string]func(){
		"":                   func() {},
		"job 300 is wrong":   func() { c.LRem(ctx, BacklogKey, 1, job(300)) },
		"job 301 is wrong":   func() { c.LInsertAfter(ctx, BacklogKey, job(300), job(300)) },
		"job 302 is wrong":   func() { c.LSet(ctx, BacklogKey, 302, job(302)[:20]+job(303)[20:]) },
		"pop job 599: redis": func() { c.RPop(ctx, BacklogKey) },
	} {
		c.Del(ctx, BacklogKey)
		for _, jobs := range []Jobs{{0, 10}, {10, 600}} {
			if err := jobs.push(ctx, c); err != nil {
				t.Fatal(err)
			}
		}
		damage()
		if err := (Jobs{0, 600}).pop(ctx, c); (err == nil) != (want == "") || err != nil && !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
