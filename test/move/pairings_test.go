//go:build redis

package move

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/test/random"
	"github.com/trivetdb/trivet/test/reference"
)

var sample = flag.Int("sample", 0, "run only so many pairings, and so many steps of each killed command, chosen at random; 0 runs all")

// some returns all, or a sample of them in their order.
func some[T any](t *testing.T, all []T) []T {
	for r := random.New(t); *sample > 0 && len(all) > *sample; {
		at := r.IntN(len(all))
		all = slices.Delete(all, at, at+1)
	}
	return all
}

// How the two sides of a pairing are related, if at all.
const (
	same    = "the same server"
	follows = "followed"  // by the cluster
	leads   = "following" // the cluster, after a cutover
)

type pairing struct{ ours, theirs, relation string }

func allPairings() (all []pairing) {
	for _, ours := range kinds {
		for _, theirs := range kinds {
			all = append(all, pairing{ours, theirs, ""})
		}
		all = append(all, pairing{ours, ours, same})
	}
	for _, theirs := range []string{fullTrivet, standby, primary, replica, group, shard} {
		all = append(all, pairing{emptyTrivet, theirs, follows})
	}
	for _, theirs := range []string{fullTrivet, primary, group} {
		all = append(all, pairing{emptyTrivet, theirs, leads})
	}
	return all
}

// commands have placeholders for the URL, the two addresses, a Sentinel and a backup.
var commands = []string{
	"verify URL", "import URL", "import URL --replace", "import URL --follow", "import URL --follow --replace",
	"cutover URL", "cutover URL --reverse OURS", "cutover URL --reverse THEIRS", "cutover URL --reverse OURS --sentinel SENTINEL",
	"cutover URL --back", "cutover URL --back --sentinel SENTINEL", "cutover URL --finish --reverse OURS", "cutover URL --abort",
	"cutover URL --reverse OURS --switch true",
	"promote", "promote --force", "restore BACKUP", "restore BACKUP --force",
}

// works reports whether a command must succeed. All others must be refused.
func (p pairing) works(command string) bool {
	cluster := slices.Contains([]string{emptyTrivet, fullTrivet, standby}, p.ours)
	writable := cluster && p.ours != standby && p.relation != follows
	source := p.relation != same && p.theirs != sentinel && p.theirs != closed
	switch command {
	case "verify URL":
		return p.relation == leads || p.relation == follows && p.theirs != shard || p == pairing{emptyTrivet, emptyTrivet, ""}
	case "import URL":
		return writable && source && p.relation != leads
	case "import URL --replace":
		return writable && source
	case "import URL --follow":
		return p.ours == emptyTrivet && source && p.theirs != shard && p.relation != leads
	case "import URL --follow --replace":
		return cluster && source && p.theirs != shard && p.relation != leads
	case "cutover URL":
		return p.relation == follows && p.theirs == primary
	case "cutover URL --reverse OURS", "cutover URL --reverse OURS --switch true":
		return p.relation == follows && (p.theirs == primary || p.theirs == fullTrivet)
	case "cutover URL --reverse OURS --sentinel SENTINEL":
		return p.relation == follows && p.theirs == group
	case "cutover URL --back", "cutover URL --finish --reverse OURS":
		return p.relation == leads && p.theirs != group
	case "cutover URL --back --sentinel SENTINEL":
		return p.relation == leads && p.theirs == group
	case "cutover URL --abort":
		return p.relation == follows && slices.Contains([]string{fullTrivet, primary, group}, p.theirs)
	case "promote":
		return writable
	case "promote --force":
		return cluster
	case "restore BACKUP":
		return writable && p.ours == emptyTrivet && p.relation != leads
	case "restore BACKUP --force":
		return writable
	}
	return false
}

// A stage keeps sides from one command to the next, as long as nothing has changed them.
type stage struct {
	t      *testing.T
	setup  reference.Setup
	kept   map[string]*side
	backup string
	backed []string // its data
}

func (s *stage) side(place, kind string) *side {
	if s.kept[place+kind] == nil {
		s.kept[place+kind] = start(s.t, s.setup, kind)
	}
	return s.kept[place+kind]
}

func (s *stage) drop(sides ...*side) {
	for name, kept := range s.kept {
		if slices.Contains(sides, kept) {
			kept.stop()
			delete(s.kept, name)
		}
	}
}

func (s *stage) sides(p pairing) (ours, theirs *side) {
	switch p.relation {
	case "":
		return s.side("ours", p.ours), s.side("theirs", p.theirs)
	case same:
		return s.side("ours", p.ours), s.side("ours", p.ours)
	}
	place := fmt.Sprint(p)
	if s.kept["ours"+place+p.ours] == nil {
		relate(s.t, s.side("ours"+place, p.ours), s.side(place, p.theirs), p.relation)
	}
	return s.side("ours"+place, p.ours), s.side(place, p.theirs)
}

func relate(t *testing.T, ours, theirs *side, relation string) {
	if theirs.kind == shard { // which the command line refuses
		ours.must(t, "REPLICAOF", "127.0.0.1", reference.Port(theirs.addr))
		reference.Until(t, "the link is up", func(context.Context) bool { return ours.linked() })
		return
	}
	trivet(t, ours.server, "import", "--follow", theirs.url()).want(t, 0)
	if relation == leads {
		trivet(t, ours.server, append([]string{"cutover", theirs.url(), "--reverse", ours.addr}, theirs.sentinelFlag()...)...).want(t, 0)
	}
}

func (s *side) sentinelFlag() []string {
	if s.group == nil {
		return nil
	}
	return []string{"--sentinel", s.sentinels[1].url()}
}

func (s *stage) words(command string, ours, theirs *side) []string {
	watcher := theirs.server
	if theirs.group != nil {
		watcher = theirs.sentinels[0]
	}
	return strings.Fields(strings.NewReplacer("URL", theirs.url(), "OURS", ours.addr, "THEIRS", theirs.addr, "SENTINEL", watcher.url(), "BACKUP", s.backup).Replace(command))
}

// TestPairings runs each command with each kind of server at --addr and in the URL, first as a dry run.
func TestPairings(t *testing.T) {
	s := &stage{t: t, kept: map[string]*side{}}
	s.backup, s.backed = backupFile(t)
	for _, p := range some(t, allPairings()) {
		t.Run(strings.TrimSpace(fmt.Sprintf("%s with %s %s", p.ours, p.theirs, p.relation)), func(t *testing.T) {
			for _, command := range commands {
				if strings.Contains(command, "URL") || p.relation != "" {
					s.try(t, p, command)
				}
			}
			if ours, theirs := s.sides(p); p.relation == follows || p.relation == leads {
				s.drop(ours, theirs)
			}
		})
	}
}

func (s *stage) try(t *testing.T, p pairing, command string) {
	ours, theirs := s.sides(p)
	args, works := s.words(command, ours, theirs), p.works(command)
	ourState, theirState, ourData, theirData := ours.state(), theirs.state(), ours.data(), theirs.data()
	if args[0] != "verify" {
		dry := trivet(t, ours.server, append(args, "--dry-run")...)
		if (dry.status == 0) != works || stateOf(ours, theirs) != ourState+theirState {
			t.Errorf("want success: %v, and no change, got %v", works, dry)
		}
	}
	o := trivet(t, ours.server, args...)
	oursChanged, theirsChanged := ours.state() != ourState, theirs.state() != theirState
	switch {
	case (o.status == 0) != works:
		t.Errorf("want success: %v, got %v", works, o)
	case !works && (oursChanged || theirsChanged):
		t.Errorf("a failure has changed\n%s%sto\n%s%v", ourState, theirState, stateOf(ours, theirs), o)
	case works:
		if why := s.untrue(command, ours, theirs); why != "" {
			t.Errorf("%s after %v", why, o)
		}
	}
	mayErase := strings.Contains(command, "--follow --replace") || command == "restore BACKUP --force"
	if !mayErase && !subset(ourData, ours.data()) || !(mayErase && p.relation != "") && !subset(theirData, theirs.data()) {
		t.Errorf("data are gone after %v", o)
	}
	switch {
	case theirsChanged || oursChanged && p.relation != "":
		s.drop(ours, theirs)
	case oursChanged:
		s.drop(ours)
	}
}

// untrue returns what does not hold after a command has succeeded, or "".
func (s *stage) untrue(command string, ours, theirs *side) string {
	has := func(flag string) bool { return strings.Contains(command, flag) }
	switch {
	case has("verify") && !slices.Equal(ours.data(), theirs.data()):
		return "the sides differ"
	case has("--follow") && (!slices.Equal(ours.data(), theirs.data()) || ours.writable() || !ours.linked()):
		return "the cluster is no replica"
	case has("import") && !subset(theirs.data(), ours.data()):
		return "keys are missing"
	case has("promote") && !ours.writable():
		return "the cluster is not writable"
	case has("restore") && !slices.Equal(ours.data(), s.backed):
		return "the cluster differs from the backup"
	case has("cutover"):
		return untrueOfCutover(ours, theirs, has("--back") || has("--abort"), has("--reverse") || has("--back") || has("--abort"))
	}
	return ""
}

// untrueOfCutover is untrue for a cutover that has moved the writes to our side, or back.
func untrueOfCutover(ours, theirs *side, back, reversed bool) string {
	want, old := ours, theirs
	if back {
		want, old = theirs, ours
	}
	for _, s := range slices.Concat(ours.all, theirs.all) {
		if !slices.Contains(theirs.sentinels, s) && s.writable() != (s == want.server) {
			return fmt.Sprintf("%s is writable: %v", s.addr, s.writable())
		}
	}
	for _, s := range theirs.sentinels {
		if state := s.state(); back && state != "jobs"+reference.Port(theirs.addr)+" 2 4000 10000" || !back && state != "no group" {
			return "a Sentinel has " + state
		}
	}
	if theirs.group != nil && strings.Contains(ours.do("SENTINEL", "MASTERS"), "name:jobs") == back {
		return "the cluster answers Sentinel clients with " + ours.do("SENTINEL", "MASTERS")
	}
	if reversed && (!old.linked() || old.primary() != want.addr) {
		return "the old primary does not follow the new one"
	}
	return ""
}
