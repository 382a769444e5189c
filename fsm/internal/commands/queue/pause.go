package queue

import (
	"bytes"
	"slices"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

func queuePause(tx *exec.Tx, args [][]byte) resp.Value  { return setPaused(tx, args[2:], true) }
func queueResume(tx *exec.Tx, args [][]byte) resp.Value { return setPaused(tx, args[2:], false) }

func setPaused(tx *exec.Tx, keys [][]byte, pause bool) resp.Value {
	unfit := func(key []byte) bool { return len(key) == 0 || len(key) > settings.MaxQueueName }
	tx.Charge(cost.Times(len(keys), cost.Element))
	if len(keys) > settings.MaxPaused || slices.ContainsFunc(keys, unfit) || !tx.SetPaused(keys, pause) {
		return spec.ErrorID("pause-limit").Reply(settings.MaxPaused, settings.MaxQueueName)
	}
	return resp.OK
}

// describePause returns the describer of QUEUE PAUSE or RESUME.
func describePause(name string) func(*exec.Tx, [][]byte, *exec.Overview) exec.Action {
	return func(_ *exec.Tx, args [][]byte, _ *exec.Overview) exec.Action {
		return exec.Action{Name: name, Target: string(bytes.Join(args[2:], []byte(" ")))}
	}
}
