package admin

import (
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/resp"
)

func settingsSet(tx *exec.Tx, args [][]byte) resp.Value {
	tx.ChargeEach(args[1:], cost.Insert)
	if tx.Write {
		tx.Store().Settings = settings.With(tx.Store().Settings, args[1:])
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
