package server

import (
	"bytes"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/acl"
)

func TestRulesAboutAbsentCommands(t *testing.T) {
	f := start(t, Options{})
	w := dial(t, f.redis)
	for rules, want := range map[string]string{
		"+@all -replicaof -SLAVEOF -sync -psync -migrate": "+@all -replicaof -slaveof -sync -psync -migrate",
		"+psync +replconf +ping":                          "-@all +psync +replconf +ping",
		"+@all -cluster|failover -hotkeys|get -JSON.SET":  "+@all -cluster|failover -hotkeys|get -json.set",
		"+@all -@array -@JSON -get":                       "+@all -get",
		"+@search (-@array +get +@json) (+@array)":        "-@all (resetchannels -@all +get) (resetchannels -@all)",
	} {
		w.ask("ACL SETUSER joe reset "+rules, "+OK\r\n")
		if got := f.KnownUsers().Get("joe").Line(); !strings.HasSuffix(got, "resetchannels "+want) {
			t.Errorf("%s: got %s, want %s", rules, got, want)
		}
		// The log has only what every release accepts: no category that it does not know.
		lines, err := ParseUsers("user joe " + rules + " # a comment")
		if err != nil {
			t.Fatalf("%s: %v", rules, err)
		}
		args, err := f.UserChange(acl.NewUsers(), lines[0])
		logged := strings.ToLower(string(bytes.Join(args, []byte(" "))))
		if err != nil || args == nil || strings.Contains(logged, "@array") || strings.Contains(logged, "@json") || strings.Contains(logged, "comment") {
			t.Errorf("%s goes into the log as %q, %v", rules, logged, err)
		}
	}
	for _, typo := range []string{"-replicaoff", "-flushal", "-@arrays", "-@dangerus", "-cluster|failovr", "+hotkeys|nosuch", "-jsn.set", "-json."} {
		w.ask("ACL SETUSER joe "+typo, "-ERR Error in ACL SETUSER modifier '"+typo+"': Unknown command or category name in ACL\r\n")
	}
}

// Libraries recognize a missing command by the first words of the error.
func TestAbsentCommandsSayWhy(t *testing.T) {
	w := dial(t, start(t, Options{}).redis)
	for line, want := range map[string]string{
		"ARSET a 0 x":       "unknown command 'ARSET': trivet does not support arrays",
		"vcard v":           "unknown command 'vcard': trivet does not support vector sets",
		"JSON.GET j":        "unknown command 'JSON.GET': trivet does not support modules",
		"MODULE LOAD x":     "unknown subcommand 'LOAD': trivet does not support modules",
		"cluster setslot 1": "unknown subcommand 'setslot': trivet has one shard with all slots, and does not support resharding",
		"ARSETT":            "unknown command 'ARSETT'",
	} {
		w.ask(line, "-ERR "+want+"\r\n")
	}
}
