package replica

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/pressure"
)

func TestLaggingNodeAsksOnlyForRepliesThatFit(t *testing.T) {
	for used := int64(100); used < 500; used += 45 {
		for size := int64(1); size < 100; size += 17 {
			synctest.Test(t, func(t *testing.T) {
				asked := false
				f := forwarder{
					machine: newMachine(machineConfig{events: noEvents{}, views: &pressure.Views{Gauge: pressure.Gauge{Heap: &fixedHeap{used, used, 1}, Memory: 512 << 20}}}),
					await:   func(ctx context.Context, _ uint64) error { <-ctx.Done(); return ctx.Err() },
					call: func(context.Context, string, []byte) ([]byte, error) {
						asked = true
						return nil, nil
					},
				}
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
				defer cancel()
				_, _, err := f.withheldResult(ctx, "", &fsm.Batch{}, withheld{index: 1000, bytes: size << 20})
				if !errors.Is(err, consensus.ErrUnknown) || asked && used+3*size > 480 || !asked && used+5*size < 400 {
					t.Errorf("%d MiB used, %d MiB of replies: asked %v, %v", used, size, asked, err)
				}
			})
		}
	}
}

// A node that has just restarted, or applies slowly, has a lower level than a sender may know.
func TestOnlyWritesThatNoLevelAllowsAreCalledABug(t *testing.T) {
	for body, bug := range map[string]bool{
		string((&fsm.Group{Atomic: true}).Append(nil, 3)): false,
		"\xff": true,
	} {
		var log strings.Builder
		f := forwarder{machine: newMachine(machineConfig{events: noEvents{}}), log: slog.New(slog.NewTextHandler(&log, nil))}
		reply := f.serve(t.Context(), (&fsm.Batch{Body: []byte(body)}).Append(nil), peer.CallBatch)
		if !slices.Equal(reply, []byte{replyNotProposed}) || strings.Contains(log.String(), "report this bug") != bug {
			t.Errorf("%q: replied %q and logged %q", body, reply, &log)
		}
	}
}
