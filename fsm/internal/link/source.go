package link

import (
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/replication"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/resp"
)

const (
	KeepsDataDetail = "so the link keeps this cluster's data" // in the detail of a link that has stopped rather than replace the data
	maxClusterID    = 128                                     // bytes of the longest identity that a Source holds
)

// keepsData reports whether the link has stopped so. Then only an operator's consent starts it again, whatever
// any server has by now.
func keepsData(l *replication.Link) bool {
	return l.State == replication.LinkStopped && strings.Contains(l.Detail, KeepsDataDetail)
}

// rememberSource is called before the link turns to addr. An operator who sets no condition has agreed to lose the
// data, and so has one whose cluster is empty.
func rememberSource(l *replication.Link, addr, condition string, empty bool) {
	switch l.Source.Position = l.Reached(); {
	case l.Addr == "":
		l.Source = replication.Source{}
	case addr != l.Addr: // only the stream can tell whether this server has taken over
		l.Source.Cluster = ""
	}
	l.MayReplace = l.MayReplace && addr == l.Addr || condition == "" || empty
}

// linkAccept takes the identity, the stream's ID and the offset of the primary that the leader has accepted.
func linkAccept(tx *exec.Tx, args [][]byte) resp.Value {
	offset, ok := num.Parse(args[2])
	source := replication.Source{Cluster: string(args[0]), Position: replication.Position{ID: string(args[1]), Offset: offset}}
	if !tx.Has(level.LinkSource) || !ok || !source.Valid() || offset > replication.MaxOffset || len(source.Cluster) > maxClusterID {
		return errs.Syntax
	}
	tx.Charge(cost.Made(limits.ArgBytes(args)))
	tx.Store().Link.Source, tx.Store().Link.MayReplace = source, false
	return resp.OK
}
