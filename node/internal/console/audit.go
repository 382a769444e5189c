package console

import (
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// looks are the commands of operators that change nothing, so that the log is not full of
// what the page asks for all the time.
var looks = strings.Fields(`
	ACL|DRYRUN ACL|GETUSER ACL|LIST ACL|USERS CLIENT|LIST CONFIG|GET LATENCY|DOCTOR LATENCY|GRAPH LATENCY|HISTOGRAM
	LATENCY|HISTORY LATENCY|LATEST LASTSAVE RAFT|DIGEST RAFT|HISTORY RAFT|STATUS SLOWLOG|GET SLOWLOG|LEN
	CLUSTER|REPLICAS CLUSTER|SLAVES MODULE|LIST`)

// find returns the row of a command, nil for none.
func find(args [][]byte) *spec.Row {
	if len(args) == 0 {
		return nil
	}
	name := strings.ToUpper(string(args[0]))
	row := spec.Lookup(name)
	if row != nil && row.Flags&spec.Container != 0 && len(args) > 1 {
		row = spec.Lookup(name + "|" + strings.ToUpper(string(args[1])))
	}
	return row
}

// audited reports whether a command writes or administers.
func audited(r *spec.Row) bool {
	return r != nil && (r.Flags&(spec.Write|spec.Logged) != 0 || r.Changes || r.Flags&spec.Admin != 0 && !slices.Contains(looks, r.Name))
}

const (
	maxShown = 10  // keys in a line of the log
	maxWord  = 200 // bytes of each
)

// audit logs who has run a command that writes or administers, with the names of its keys. Of
// what operators run it has the arguments, but for secrets.
func (cl *client) audit(r *spec.Row, args [][]byte, v resp.Value, err error) {
	if !audited(r) {
		return
	}
	var on []string
	show := func(word []byte) { on = append(on, string(word[:min(len(word), maxWord)])) }
	if r.Flags&spec.Admin != 0 || r.Name == "CLIENT|KILL" {
		words := r.Redacted(args)[1+strings.Count(r.Name, "|"):]
		for _, word := range words[:min(len(words), maxShown)] {
			show(word)
		}
	} else {
		keys := r.KeysOf(args)
		for _, at := range keys[:min(len(keys), maxShown)] {
			show(args[at])
		}
	}
	outcome := "ok"
	switch {
	case err != nil:
		outcome = err.Error()
	case v.IsError():
		outcome, _, _ = strings.Cut(v.Str, " ") // the rest may quote a value
	}
	line := auditLine{strings.ReplaceAll(r.Name, "|", " "), strings.Join(on, " "), outcome}
	if line != cl.last {
		cl.endAudit()
	}
	cl.last = line
	cl.times++
}

// An auditLine is what a line of the log says of a command.
type auditLine struct{ command, on, outcome string }

// endAudit logs the last commands. Those that are alike, such as when many jobs are moved,
// make one line.
func (cl *client) endAudit() {
	if cl.times > 0 {
		cl.log.Info("console: command", "user", cl.user, "from", cl.from,
			"command", cl.last.command, "on", cl.last.on, "outcome", cl.last.outcome, "times", cl.times)
	}
	cl.times = 0
}
