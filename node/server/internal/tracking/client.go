package tracking

import (
	"fmt"
	"strings"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// maxPrefixes bounds those of a client: each is looked up in the keys that an entry has changed.
const maxPrefixes = 100

// Options are what CLIENT TRACKING ON asks for.
type Options struct {
	Broadcast bool     // all keys with a prefix, whether the client read them or not
	Prefixes  []string // only with Broadcast
	OptIn     bool
	OptOut    bool
	NoLoop    bool  // the client is not told of its own writes
	Redirect  int64 // the client that is told; 0 for this one
}

// A Client is a client as far as tracking goes. Its session alone reads the exported
// fields. They change under the table's lock, by Start and Stop, save for Caching.
type Client struct {
	Options
	ID      int64 // as in fsm.Signal.Writer; the session sets it before Start
	On      bool
	Caching bool // CLIENT CACHING was called for the next command

	// Databases returns those whose keys the client may be told of; nil for all. The session sets it before Start.
	Databases func() acl.Databases

	keys       map[string]bool // that it is to be told of
	expected   []uint64        // see Table.Expect; its session alone changes it
	invalidate func(keys resp.Value)
}

// Wants reports whether the client is to be told of the keys of the read at hand.
func (c *Client) Wants() bool {
	return c.On && !c.Broadcast && (!c.OptIn || c.Caching) && (!c.OptOut || !c.Caching)
}

func (c *Client) databases() acl.Databases {
	if c.Databases == nil {
		return acl.Databases{}
	}
	return c.Databases()
}

// ignores reports whether the client is spared the changes of a writer.
func (c *Client) ignores(writer int64) bool { return c.NoLoop && writer != 0 && writer == c.ID }

// Check returns the error if the client cannot go on with these options, or if they
// contradict each other.
func (c *Client) Check(next *Options) resp.Value {
	switch {
	case len(next.Prefixes) > 0 && !next.Broadcast:
		return resp.Err("ERR PREFIX option requires BCAST mode to be enabled")
	case c.On && c.Broadcast != next.Broadcast:
		return resp.Err("ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it with a different mode.")
	case next.Broadcast && (next.OptIn || next.OptOut):
		return resp.Err("ERR OPTIN and OPTOUT are not compatible with BCAST")
	case next.OptIn && next.OptOut:
		return resp.Err("ERR You can't specify both OPTIN mode and OPTOUT mode")
	case next.OptIn && c.OptOut, next.OptOut && c.OptIn:
		return resp.Err("ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it with a different mode.")
	case len(c.Prefixes)+len(next.Prefixes) > maxPrefixes:
		return spec.ErrorID("tracking-prefixes").Reply(maxPrefixes)
	}
	for i, p := range next.Prefixes {
		for _, q := range c.Prefixes {
			if overlap(p, q) {
				return resp.Err(fmt.Sprintf("ERR Prefix '%s' overlaps with an existing prefix '%s'. Prefixes for a single client must not overlap.", p, q))
			}
		}
		for _, q := range next.Prefixes[i+1:] {
			if overlap(p, q) {
				return resp.Err(fmt.Sprintf("ERR Prefix '%s' overlaps with another provided prefix '%s'. Prefixes for a single client must not overlap.", p, q))
			}
		}
	}
	return resp.Nil
}

func overlap(p, q string) bool { return strings.HasPrefix(p, q) || strings.HasPrefix(q, p) }
