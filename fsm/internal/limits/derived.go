package limits

import "github.com/trivetdb/trivet/fsm/internal/keyspace"

// A derived value is what a command such as ZUNIONSTORE makes of other values. Scripts store one after the other in a
// temporary key. Each is garbage once the next is stored: the undo log does not keep it, and its strings were shared.
type derived struct {
	key   keyspace.Key
	open  bool // its command has not been counted yet
	bytes int  // Allocated before it while open, and then what the next one takes back
}

// Derives says that the running command is about to store a derived value at a key.
func (b *Budget) Derives(k keyspace.Key) {
	if !b.share.on {
		return
	}
	d := &b.share.derived
	if d.key == k && !d.open {
		b.Allocate(-d.bytes)
	}
	*d = derived{key: k, open: true, bytes: b.Allocated()}
}

// MovesKeys says that values get other keys, so the last derived one may stay.
func (b *Budget) MovesKeys() { b.share.derived = derived{} }

// close follows the command. The key's entries in the undo log stay counted.
func (d *derived) close(allocated int) {
	if d.open {
		d.open, d.bytes = false, max(allocated-d.bytes-2*keyspace.CopyBytes-len(d.key.Name), 0)
	}
}
