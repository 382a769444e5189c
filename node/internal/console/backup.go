package console

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net/http"
	"time"

	"github.com/trivetdb/trivet/resp"
)

// backup sends all that the cluster holds as a file, like that of trivet backup. Its parts
// come from RAFT BACKUP: strings, and at the end a list of their length and SHA-256.
func (c *Console) backup(w http.ResponseWriter, r *http.Request, cl *client) {
	sum, sent := sha256.New(), int64(0)
	v, err := cl.run(r.Context(), "RAFT", "BACKUP")
	if err != nil || v.IsError() {
		err = cmp.Or(err, errors.New(v.Str))
		fail(w, statusOf(err), "cannot take a backup: "+err.Error())
		return
	}
	name := "trivet-" + time.Now().UTC().Format("20060102T150405Z") + ".backup"
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Disposition", `attachment; filename="`+name+`"`)
	w.Header().Set("Cache-Control", "no-store")
	for ; err == nil && v.Kind == resp.Bulk; v, err = cl.in.ReadValue() {
		cl.conn.release()
		part := []byte(v.Str)
		sum.Write(part)
		sent += int64(len(part))
		if _, err := w.Write(part); err != nil {
			return // the browser has gone
		}
	}
	if err != nil || len(v.Elems) != 2 || v.Elems[0].Int != sent || v.Elems[1].Str != hex.EncodeToString(sum.Sum(nil)) {
		c.opts.Log.Error("console: a backup download was interrupted; download it again", "user", cl.user, "err", err, "reply", v.Str)
		panic(http.ErrAbortHandler) // so that the browser does not keep part of it as the whole
	}
}
