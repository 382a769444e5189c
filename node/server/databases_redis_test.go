//go:build redis

package server

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
	"github.com/trivetdb/trivet/test/reference"
)

// A pair is a connection to Valkey and one to trivet.
type pair struct{ real, ours *wire }

// startPairs starts both servers, and returns a function that connects to them.
func startPairs(t *testing.T) func() pair {
	valkey, f := reference.Setup{Program: reference.Valkey(t)}.Start(t), start(t, Options{})
	return func() pair { return pair{dial(t, valkey.Addr), dial(t, f.redis)} }
}

// agree wants the same reply from both, once each has been through the views. It returns trivet's.
func (p pair) agree(line string, views ...func(resp.Value) resp.Value) resp.Value {
	p.ours.t.Helper()
	want, got := p.real.value(line), p.ours.value(line)
	for _, view := range views {
		want, got = view(want), view(got)
	}
	if textOf(got) != textOf(want) {
		p.ours.t.Fatalf("%s: %q, in Valkey %q", line, textOf(got), textOf(want))
	}
	return got
}

func oneOf(r *rand.Rand, all ...string) string { return all[r.IntN(len(all))] }

func someDatabase(r *rand.Rand) string { return fmt.Sprint(r.IntN(4)) }

func someDatabaseRule(r *rand.Rand) string {
	return oneOf(r, "resetdbs", "db="+someDatabase(r), "DB="+someDatabase(r)+","+someDatabase(r), fmt.Sprintf("db=%d,0,1", r.IntN(256)))
}

func someRules(r *rand.Rand) string {
	rules := []string{"+@all", oneOf(r, "allkeys", "resetkeys ~k", "resetkeys %R~*")}
	for range r.IntN(3) {
		rules = append(rules, oneOf(r, "-get", "-select", "-@write", "allchannels", "resetchannels", "ALLDBS", someDatabaseRule(r)))
	}
	return strings.Join(rules, " ")
}

// someUser returns the command for a confined user with up to two more selectors.
func someUser(r *rand.Rand) string {
	line := "ACL SETUSER u reset on nopass " + someRules(r) + " " + someDatabaseRule(r)
	for range r.IntN(3) {
		line += " (" + someRules(r) + ")"
	}
	return line
}

func someCommand(r *rand.Rand) string {
	db, key := someDatabase(r), oneOf(r, "k", "x")
	return oneOf(r, "SELECT "+db, "SELECT "+db, "SELECT "+oneOf(r, "x", "-1", "999"), "SWAPDB "+db+" "+someDatabase(r), "FLUSHALL", "FLUSHDB", "DBSIZE",
		"GET "+key, "SET "+key+" v", "DEL "+key, "KEYS k", "PUBLISH c m")
}

func TestDatabaseRulesAgreeWithValkey(t *testing.T) {
	root, r := startPairs(t)(), random.New(t)
	ownLine := func(v resp.Value) resp.Value { return v.Elems[1] }
	for range 1000 {
		root.agree(someUser(r))
		rule := "db="
		for range r.IntN(4) {
			rule += oneOf(r, "1", "0", ",", ",", "-", "+", " ", "x", ".", "=", "99999999999999999999,")
		}
		if r.IntN(9) == 0 {
			rule = oneOf(r, "db", "dbs=1", "alldb", "db+=1", "(db=x)", "(db=2)", "db=-1,x", "db=x,-1")
		}
		root.agree(`ACL SETUSER u "` + rule + `"`)
		root.agree("ACL LIST", ownLine)
		root.agree("ACL GETUSER u")
	}
}

// denials keeps of ACL LOG what does not depend on the time or the connection.
func denials(log resp.Value) resp.Value {
	for i, entry := range log.Elems {
		log.Elems[i].Elems = entry.Elems[:10]
		entry.Elems[7].Str = strings.ToLower(entry.Elems[7].Str) // Valkey keeps the spelling of a script
	}
	return log
}

// scriptVerdict drops the wording of denials in scripts, except for databases: the others are those of Redis.
func scriptVerdict(v resp.Value) resp.Value {
	if v.IsError() && strings.Contains(v.Str, " script") && !strings.HasSuffix(v.Str, "database") {
		return resp.Err("ERR denied")
	}
	return v
}

func TestConfinedCommandsAgreeWithValkey(t *testing.T) {
	connect, r := startPairs(t), random.New(t)
	root, user := connect(), connect()
	for range 600 {
		root.agree(someUser(r))
		root.agree("ACL LOG RESET")
		user.agree("RESET")
		user.agree("AUTH u x")
		for range 5 { // Valkey merges a denial only with one of the last ten
			root.agree("SELECT " + someDatabase(r))
			root.agree("ACL DRYRUN u " + someCommand(r))
			user.agree(someCommand(r))
			user.agree(`EVAL "return redis.pcall(unpack(ARGV))" 0 `+someCommand(r), scriptVerdict)
		}
		root.agree("ACL LOG 100", denials)
		user.agree("MULTI")
		for range 3 {
			user.agree(someCommand(r))
		}
		user.agree("EXEC")
	}
}

// TestReachAgreesWithValkey tries each command that both have, in a database of the user and in another. trivet must
// deny what Valkey does, and more only where docs/security.md says so.
func TestReachAgreesWithValkey(t *testing.T) {
	root := startPairs(t)()
	root.agree("ACL SETUSER u on ~* &* +@all db=1")
	root.agree("ACL SETUSER v on ~* &* +@all -@dangerous db=1")
	root.agree("ACL DRYRUN v CLIENT LIST")
	root.agree("ACL DRYRUN v FLUSHALL")
	needAll := strings.Fields("FUNCTION|DELETE FUNCTION|FLUSH FUNCTION|LOAD FUNCTION|RESTORE FUNCTION|STATS FUNCTION|KILL SCRIPT|FLUSH SCRIPT|KILL")
	needSelected := strings.Fields("MOVE COPY CLUSTER|COUNTKEYSINSLOT CLUSTER|GETKEYSINSLOT CLUSTER|SLOT-STATS")
	for _, db := range []string{"0", "1"} {
		root.agree("SELECT " + db)
		for _, row := range spec.All() {
			args := strings.Split(row.Name, "|")
			for len(args) < max(row.Arity, -row.Arity) {
				args = append(args, "1")
			}
			line := "ACL DRYRUN u " + strings.Join(args, " ")
			want, got := root.real.value(line), root.ours.value(line)
			if want.IsError() || got.IsError() || strings.HasSuffix(row.Name, "|HELP") {
				continue
			}
			if row.Flags&spec.Admin != 0 || slices.Contains(needAll, row.Name) || db == "0" && slices.Contains(needSelected, row.Name) {
				want = resp.Str("User u has no permissions to access database " + args[0])
			}
			if got.Str != want.Str {
				t.Errorf("database %s: %s: %q, want %q", db, line, got.Str, want.Str)
			}
		}
	}
}
