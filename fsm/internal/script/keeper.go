package script

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/lua"
	"github.com/trivetdb/trivet/fsm/internal/script/cache"
)

// A Keeper caches the scripts of a request that was rolled back, from level 4 on.
//
// Redis never rolls back, so a client that has sent a script once sends only its SHA1 from then on.
// In a pipeline or transaction it may not even look at the NOSCRIPT that follows, and lose jobs.
type Keeper struct {
	st    *exec.Store
	meter cost.Meter
}

// NewKeeper returns a keeper for one request.
func NewKeeper(s *exec.Store) Keeper { return Keeper{s, cost.New(cost.Limit)} }

// Spent returns the steps of compiling the scripts.
func (k *Keeper) Spent() int { return k.meter.Spent() }

// Keep caches the script of a command, if it has one. A script that does not compile is left out,
// as are those that there are no steps left for.
func (k *Keeper) Keep(args [][]byte) {
	s := k.st
	if !level.KeptScripts.On(s.Level) {
		return
	}
	for len(args) > 2 && exec.Wraps(args[0]) {
		args = args[2:]
	}
	if len(args) < 3 {
		return
	}
	load := string(args[0]) == "SCRIPT|LOAD"
	if !load && string(args[0]) != "EVAL" && string(args[0]) != "EVAL_RO" {
		return
	}
	source := args[1]
	if load {
		source = args[2]
	}
	body := string(source)
	sha := lua.Sum(body)
	if _, known := s.Scripts.Body(sha); !known {
		steps := lua.CompileCost(body) + s.Scripts.ForgetSteps(s.Level)
		if steps > k.meter.Left() {
			return
		}
		k.meter.Spend(steps)
	}
	if load {
		s.Scripts.Load(&s.Keys.Undo, sha, body, cache.FormAt(s.Level, true), s.Level)
	} else {
		_, _ = s.Scripts.Remember(&s.Keys.Undo, sha, body, false, cache.FormAt(s.Level, true), s.Level)
	}
}
