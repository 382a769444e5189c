package fsm

import (
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/resp"
)

// txData is a Tx as the Data of its own budget.
type txData Tx

func (d *txData) Settings() *settings.Settings { return d.st.settings }
func (d *txData) Bytes() int                   { return int(d.st.Bytes()) }
func (d *txData) EntryBytes() int              { return d.st.bytesBefore }
func (d *txData) EntryPinned() int             { return d.st.pinnedBefore }
func (d *txData) Allocated() int               { return d.st.keys.Allocated() }

func (d *txData) LargeBytes() (n int) {
	for i := range d.st.large {
		n += d.st.large[i].size
	}
	return n
}

func (d *txData) KeptReplies() (n int) {
	for id, o := range d.st.origins {
		if !d.Write || id != d.batch.Origin.ID {
			n += bulkBytes(o.replies)
		}
	}
	return n
}

func bulkBytes(values []resp.Value) (n int) {
	for i := range values {
		if v := &values[i]; v.Kind == resp.Bulk {
			n += len(v.Str)
		} else {
			n += bulkBytes(v.Elems)
		}
	}
	return n
}
