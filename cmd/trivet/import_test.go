package main

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/test/cluster"
)

// TestImportStopped stops an import in the middle: it says what was written.
func TestImportStopped(t *testing.T) {
	t.Parallel()
	from, to := cluster.Start(t, 1).Leader(), cluster.Start(t, 1).Leader()
	source, target := from.Client(), to.Client()
	defer source.Close()
	defer target.Close()
	const keys = 50000
	if _, err := source.Pipelined(t.Context(), func(p redis.Pipeliner) error {
		for i := range keys {
			p.Set(t.Context(), fmt.Sprint("k", i), "v", 0)
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go func() {
		for ctx.Err() == nil && target.DBSize(t.Context()).Val() == 0 {
			time.Sleep(time.Millisecond)
		}
		cancel()
	}()
	var out bytes.Buffer
	err := run(ctx, []string{"import", "redis://" + from.Redis, "--addr", to.Redis}, &out)
	if err == nil || !strings.Contains(err.Error(), "stopped after writing the keys listed above") {
		t.Errorf("got %v", err)
	}
	contains(t, out.String(), fmt.Sprintf("database 0: %d keys written", target.DBSize(t.Context()).Val()))
}
