//lint:file-ignore SA1019 This file uses the deprecated names as a program for ebad5f3 does.

package promises

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/glob"
	"github.com/trivetdb/trivet/fsm/rdb"
	"github.com/trivetdb/trivet/node/server"
	"github.com/trivetdb/trivet/node/web"
)

// TestForwarded checks that the deprecated names give the results that they gave in ebad5f3.
// TestNames checks that none is missing.
func TestForwarded(t *testing.T) {
	set := &fsm.Lookup("SET").Spec
	if set.Flags&(fsm.Write|fsm.DenyOOM|fsm.Read) != fsm.Write|fsm.DenyOOM || set.Keys != (fsm.Keys{First: 1, Last: 1, Step: 1}) || set.Group != "string" {
		t.Errorf("SET is %+v", set)
	}
	for name, want := range map[string]string{"GET": "r", "LLEN": "-", "LPUSH": "w", "LPOP": "b", "LMOVE": "bw", "SUNIONSTORE": "wr", "COPY": "rw"} {
		if got := fsm.Lookup(name).KeyAccess(); got != want {
			t.Errorf("KeyAccess of %s is %q, want %q", name, got, want)
		}
	}
	if fsm.Lookup(fsm.ClassicName("GET")).Flags&fsm.ClassicOnly == 0 {
		t.Error("ClassicName does not name the classic row")
	}
	if !fsm.Match("a*[0-9]", "abc1") || fsm.Match("a?", "a") || !glob.Match("*", "") || glob.Match("a", "b") {
		t.Error("Match is wrong")
	}
	if got := new(fsm.Settings).PubSubLimit(7); got != 7 {
		t.Errorf("PubSubLimit is %d", got)
	}
	if !slices.ContainsFunc(server.Specs(), func(s *fsm.Spec) bool { return s.Name == "CLIENT|LIST" && s.Flags&fsm.Local != 0 }) {
		t.Error("Specs lacks a local command")
	}
	if !acl.NewUsers().WithPassword("hash").Get(acl.Default).Admits("hash") {
		t.Error("WithPassword does not set the password")
	}
}

func TestForwardedPassword(t *testing.T) {
	s := server.New(server.Options{Password: "s3cret", MaxClients: 1})
	defer s.Shutdown(t.Context())
	if s.Look(nil, "", "", false) != web.Unknown || s.Look(nil, "", "s3cret", true) != web.Granted {
		t.Error("Options.Password does not set the password")
	}
}

func TestForwardedModuleError(t *testing.T) {
	// A file with the key m, whose value is one integer of a module.
	_, err := rdb.NewReader(strings.NewReader("REDIS0009\x07\x01m\x81\x25\x2f\x31\x83\x5f\x7b\x28\x01\x01\x05\x00")).Next()
	var module *rdb.ModuleError
	if !errors.As(err, &module) || module.Key != "m" || len(module.Module) != 9 || !errors.Is(err, rdb.ErrForeign) {
		t.Errorf("got %+v from %v", module, err)
	}
}
