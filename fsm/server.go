package fsm

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/resp"
)

// settingCode has the internal commands for settings. CONFIG SET sends values that it has
// checked; a leader sends those of its flags, see MemoryFlag.
var settingCode = code{
	"SETTINGS|SET":  settingsSet,
	"SETTINGS|FULL": settingsFull,
}

func settingsSet(tx *Tx, args [][]byte) resp.Value {
	tx.ChargeEach(args[1:], cost.Insert)
	if tx.Write {
		tx.st.settings = settings.With(tx.st.settings, args[1:])
	}
	return resp.OK
}

func settingsFull(tx *Tx, _ [][]byte) resp.Value { return truth(tx.st.full()) }

// Settings returns the current settings.
func (s *State) Settings() *settings.Settings { return s.settings }
