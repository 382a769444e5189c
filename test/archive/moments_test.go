//go:build servers

package archive

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/backup"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/grammar"
	"github.com/trivetdb/trivet/test/random"
)

var moments = flag.Int("moments", 12, "how many moments are restored")

func TestMoments(t *testing.T) {
	t.Parallel()
	checkMoments(newSite(t, 3))
}

// checkMoments takes a backup before each moment, and goes on writing right after it.
func checkMoments(s *site) {
	t, r := s.t, random.New(s.t)
	commands := grammar.New(r.Uint64(), 0, "")
	kill, backups := s.follow("--base-every", "7s"), map[time.Time]string{}
	s.archived()
	for i := range *moments {
		c := s.Nodes[r.IntN(3)].Client()
		c.Incr(t.Context(), "moment")
		for range r.IntN(200) {
			if words := commands.Command(); !blocks(words) {
				if err := c.Do(t.Context(), anys(words)...).Err(); err != nil && !errors.As(err, new(redis.Error)) {
					t.Fatalf("%q: %v", words, err)
				}
			}
		}
		c.Close()
		if r.IntN(5) == 0 || i == 1 {
			kill()
			kill = s.follow("--base-every", "7s")
		}
		if r.IntN(12) == 0 || i == 3 {
			leader := s.Settled()
			leader.Kill()
			leader.Start()
			s.Settled()
		}
		file := s.output("backup")
		moment := time.Now().Add(50 * time.Millisecond).Truncate(time.Second).Add(time.Second)
		backups[moment] = file
		time.Sleep(time.Until(moment) + 50*time.Millisecond)
	}
	s.archived()
	for moment, file := range backups {
		want, got := contents(t, file, moment), contents(t, s.output("restore", s.dir, "--at", moment.Format(time.RFC3339)), moment)
		for key := range want {
			if want[key] != got[key] {
				t.Errorf("at %v, %s:\n got %.300q\nwant %.300q", moment, key, got[key], want[key])
			}
		}
		if len(got) != len(want) {
			t.Errorf("at %v: %d keys, want %d", moment, len(got), len(want))
		}
	}
	if out := s.trivet(0, "(?s).*", "backup", "--verify", s.dir)[0]; strings.Contains(out, "gap") {
		t.Error(out)
	}
}

func blocks(words []string) bool {
	text := strings.ToUpper(strings.Join(words, " "))
	return text[0] == 'B' && !strings.HasPrefix(text, "BIT") || strings.Contains(text, "BLOCK")
}

// output returns the backup that a command writes.
func (s *site) output(args ...string) string {
	s.t.Helper()
	file, errs, status := cluster.Run(s.t, append(args, "--output", "-", s.addr())...)
	if status != 0 {
		s.t.Fatalf("trivet %q: %s", args, errs)
	}
	return file
}

// contents returns each key of a backup that has not expired at a moment, with its value and deadline.
func contents(t testing.TB, file string, moment time.Time) map[string]string {
	data, err := backup.Open(bytes.NewBufferString(file), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer data.Close()
	data.Advance(moment)
	run := func(words ...string) resp.Value {
		v, err := data.Run(context.Background(), words...)
		if err != nil || v.IsError() {
			t.Fatalf("%q: %v %s", words, err, v.Str)
		}
		return v
	}
	all := map[string]string{}
	for db := range fsm.FirstDatabases {
		run("SELECT", fmt.Sprint(db))
		for _, key := range run("KEYS", "*").Elems {
			all[fmt.Sprintf("%d %q", db, key.Str)] = fmt.Sprint(run("PEXPIRETIME", key.Str).Int, run("DUMP", key.Str).Str)
		}
	}
	return all
}
