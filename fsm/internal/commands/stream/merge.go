package stream

import (
	"github.com/trivetdb/trivet/fsm/internal/commands/payload"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/rdb"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

var errMergePayload = spec.ErrorID("merge-payload").Reply()

// Merge is RESTORE with MERGE, which lets an import complete a stream that is too large for
// one payload. No Redis command sets a consumer's times or makes a deleted entry pending.
func Merge(tx *exec.Tx, key, dump []byte) resp.Value {
	v, fail := payload.Parse(tx, dump)
	switch {
	case fail.IsError():
		return fail
	case v.Kind != rdb.Streams || len(v.Stream.Entries) > 0:
		return errMergePayload
	case !payload.ValidStream(v.Stream):
		return payload.ErrFormat
	}
	if _, fail := existingStream(tx, key, errs.NoSuchKey); fail.IsError() {
		return fail
	}
	s, _ := exec.Change[*value.Stream](tx, key, keyspace.Stream)
	payload.AddStreamState(tx, s, v.Stream)
	tx.Notify(notify.Generic, "restore", key)
	return resp.OK
}
