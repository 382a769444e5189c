package fsm

import (
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// waitForEntries returns what XREAD or XREADGROUP waits for. An invalid ID counts as the
// highest one; the first attempt has already replied with the error.
func waitForEntries(args [][]byte) (w exec.Wait, fail resp.Value) {
	opt, fail := parseXRead(args, true, 0)
	if fail.IsError() {
		return w, fail
	}
	w = exec.Wait{Keys: opt.keys, Kind: exec.WaitStream, Timeout: max(0, opt.block)}
	if opt.ofGroup {
		w.Kind, w.Group, w.Count = exec.WaitGroup, string(opt.group), max(0, opt.count)
		w.Claims, w.MinIdle = opt.claims, opt.minIdle
		return w, resp.Nil
	}
	var read exec.Tx // parses as the newest level does
	for _, arg := range opt.ids {
		id, ok := parseID(&read, arg, 0)
		if string(arg) == "+" { // any entry
			id = value.StreamID{}
		} else if !ok {
			id = value.MaxStreamID
		}
		w.After = append(w.After, id)
	}
	return w, resp.Nil
}

// LastIDs returns the argument positions of each $ in an XREAD and of the keys they belong
// to. The node replaces $ by the last ID at the time when the client began to wait.
func LastIDs(args [][]byte) (keys, ids []int) {
	opt, fail := parseXRead(args, true, 0)
	if fail.IsError() || opt.ofGroup {
		return nil, nil
	}
	first := len(args) - len(opt.ids)
	for i, id := range opt.ids {
		if string(id) == "$" {
			keys, ids = append(keys, first-len(opt.keys)+i), append(ids, first+i)
		}
	}
	return keys, ids
}

// liveStream returns the stream at a key, outside of any command.
func liveStream(db *keyspace.DB, key []byte, now int64) (*value.Stream, bool) {
	if o := db.Live(key, now); o != nil && o.Kind == keyspace.Stream {
		return o.Value().(*value.Stream), true
	}
	return nil, false
}

// readBlocks reports whether XREAD or XREADGROUP has BLOCK.
func readBlocks(args [][]byte) bool {
	opt, fail := parseXRead(args, true, 0)
	return !fail.IsError() && opt.block >= 0
}
