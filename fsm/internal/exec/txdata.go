package exec

import (
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/resp"
)

// txData is a Tx as the Data of its own budget.
type txData Tx

func (d *txData) Settings() *settings.Settings { return d.st.Settings }
func (d *txData) Bytes() int                   { return int(d.st.Bytes()) }
func (d *txData) EntryBytes() int              { return d.st.Entry.bytesBefore }
func (d *txData) EntryPinned() int             { return d.st.Entry.pinnedBefore }
func (d *txData) RequestRoom() int             { return d.st.Keys.RequestRoom() }

func (d *txData) Allocated() int {
	if d.Cold {
		return d.st.Keys.Retained()
	}
	return d.st.Keys.Allocated()
}

func (d *txData) LargeBytes() (n int) {
	for i := range d.st.Large {
		n += d.st.Large[i].Size
	}
	return n
}

func (d *txData) KeptReplies() (n int) {
	for id, o := range d.st.Origins {
		if !d.Write || id != d.Origin.ID {
			n += bulkBytes(o.Replies)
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
