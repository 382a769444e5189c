package fsm

import (
	"cmp"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/lua"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// A request is a command, a script or a transaction. Any request may take cost.Limit steps. From
// level 4 on it may go on beyond that, until it reaches one of three limits:
//
//   - the setting work-limit, see worklimits.go;
//   - for scripts, the steps that they have earned by handling data, see earnings.go;
//   - its memory, see workmemory.go.

// checkEvery is how many steps pass between two checks of a request's limits.
const checkEvery = 1 << 20

// modestSteps is how many steps a read with Request.Modest may take.
const modestSteps = 2 * cost.Limit

// A budget is what the checks need to know about the running request.
type budget struct {
	command   *Command     // that is running; nil while a script runs its own code
	began     int          // steps spent when that command began, or the last one of the script ended
	overhead  int          // steps of measuring scripts' memory
	values    int          // in the replies to a transaction's commands so far
	allocated int          // State.allocated when the request began
	dropping  int          // steps since began that need no memory, see chargeDropping
	amended   keyspace.Key // the last stream that it changed without a new revision, see ownStream
	holds     holdings
	script    *earnings
	refusal   *resp.Value // why the meter is exhausted; nil if the request has not earned more
}

// beginRequest gives the next request its meter.
func (tx *Tx) beginRequest() {
	tx.replied = 0
	if !tx.has(level.WorkLimits) {
		tx.meter = cost.New(cost.Limit)
		return
	}
	tx.meter = cost.Renewing(checkEvery, (*source)(tx))
	tx.budget = budget{}
	tx.budget.allocated = tx.st.keys.Allocated
}

// running notes which command the steps from now on are for; nil for a script's own code.
func (tx *Tx) running(c *Command) {
	tx.budget.command, tx.budget.began, tx.budget.dropping = c, tx.meter.Spent(), 0
	tx.release()
}

// exhausted returns the reply to a request whose meter is exhausted. Unearned is the reply if no
// setting would have helped.
func (tx *Tx) exhausted(unearned resp.Value) resp.Value {
	if why := tx.budget.refusal; why != nil {
		return *why
	}
	return unearned
}

// A source is a Tx as the cost.Source of its own meter.
type source Tx

// Grant checks the limits of a request that is about to spend need more steps.
func (src *source) Grant(spent, need int) int {
	tx := (*Tx)(src)
	limit := cmp.Or(tx.workLimit, settings.WorkOf(tx.st.settings).Steps)
	left := limit - spent - tx.budget.overhead - need
	var why resp.Value
	switch total := spent + need; {
	case left < 0:
		why = errWorkLimit(limit)
	case total <= cost.Limit:
		left = cost.Limit - total // so that the checks below begin at that point
	case tx.script && !tx.budget.script.cover(tx, total):
		return -1
	case tx.modest && total > modestSteps:
		why = TooLarge
	default:
		why = tx.checkMemory(total, 0)
	}
	if why.IsError() {
		refusal := why
		tx.budget.refusal = &refusal
		return -1
	}
	left = min(left, checkEvery)
	if tx.script {
		tx.budget.script.fold()
	}
	if tx.progress != nil {
		tx.progress(need + left)
	}
	return left
}

func errWorkLimit(steps int) resp.Value {
	return spec.ErrorID("work-limit").Reply(steps)
}

// OnProgress has Apply call f during a long command, about once per million steps. Its
// argument is how many steps may pass until the next call: a command that is charged in advance,
// such as the removal of a million members, announces all of them at once. Below level 4 no
// command is long, and f is not called. A decoded state has no f.
func (s *State) OnProgress(f func(steps int)) { s.progress = f }

// AtLimit reports whether v is the reply to a command, script or transaction that has ended at a
// limit of work, memory or reply size.
func AtLimit(v resp.Value) bool {
	if !v.IsError() {
		return false
	}
	v.Str = strings.TrimPrefix(v.Str, ExecAbort)
	return spec.ErrorID("at-limit").Matches(v) || strings.Contains(v.Str, lua.OutOfSteps)
}
