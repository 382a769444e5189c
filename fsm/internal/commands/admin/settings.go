package admin

import (
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

func settingsSet(tx *exec.Tx, args [][]byte) resp.Value {
	tx.ChargeEach(args[1:], cost.Insert)
	if tx.Write {
		changed := settings.With(tx.Store().Settings, args[1:])
		if settings.HasTooManyQueueLimits(changed) {
			return spec.ErrorID("queue-limits").Reply(settings.MaxQueueLimits)
		}
		tx.Store().Settings = changed
	}
	return resp.OK
}

// settingsDisk takes the Limit and the Kept of a limits.Allowance, and may take EARLY.
func settingsDisk(tx *exec.Tx, args [][]byte) resp.Value {
	limit, ok := num.Parse(args[1])
	kept, ok2 := num.Parse(args[2])
	early := len(args) == 4 && resp.Is(args[3], "EARLY")
	if !ok || !ok2 || len(args) > 3 && !early || kept <= 0 || kept > limits.MaxAllowance {
		return errs.Syntax
	}
	if a := &tx.Store().Allowance; tx.Write {
		a.Limit, a.Kept, a.Early = limit, kept, early
	}
	return resp.OK
}

func settingsWorkers(tx *exec.Tx, args [][]byte) resp.Value {
	s := tx.Store()
	known, _ := s.Settings.Get(settings.WorkerHosts)
	tx.ChargeEach(args[1:], cost.Insert)
	if tx.Charge(cost.Times(len(known), cost.Element)); tx.Write {
		s.Settings = settings.WithWorkers(s.Settings, args[1:], s.Now)
	}
	return resp.OK
}

func settingsFull(tx *exec.Tx, _ [][]byte) resp.Value { return exec.Bool(tx.Store().Full()) }

func asSettings(tx *exec.Tx, args [][]byte, _ resp.Value) {
	tx.Recorder().Lossy = len(settings.Shared(args[1:])) > 0
}

func describeSettings(tx *exec.Tx, _ [][]byte, before *exec.Overview) exec.Action {
	changes := settings.Changes(before.Settings, tx.Store().Settings)
	if changes == nil {
		return exec.Action{}
	}
	return exec.Action{Name: "CONFIG SET", Target: strings.Join(changes, " ")}
}
