package client

import (
	"testing"

	"github.com/trivetdb/trivet/resp"
)

// A node with much memory takes larger requests.
func TestRequestLimitsGrow(t *testing.T) {
	for memory, want := range map[int64]resp.Limits{
		0:         {Args: 1 << 20, Total: 128 << 20},
		192 << 20: {Args: 1 << 20, Total: 128 << 20},
		384 << 20: {Args: 2 << 20, Total: 256 << 20},
		64 << 30:  {Args: 8 << 20, Total: 1 << 30},
	} {
		c := &Conn{all: NewRegistry(Config{Memory: memory})}
		if got := c.requestLimits(); got.Args != want.Args || got.Total != want.Total || got.Bulk != resp.DefaultLimits.Bulk {
			t.Errorf("with %d bytes for clients: %+v", memory, got)
		}
	}
}
