package fsm_test

import (
	"bytes"
	"flag"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
	"github.com/trivetdb/trivet/test/transcript"
)

var rewriting = flag.Bool("rewrite", false, "write the state's replies into the transcripts")

func TestTranscripts(t *testing.T) {
	files, err := transcript.Load("testdata")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		t.Run(filepath.Base(f.Name), func(t *testing.T) {
			t.Parallel()
			if *rewriting {
				if err := play(t, f, fsmtest.New(t).Step).Save(); err != nil {
					t.Fatal(err)
				}
				return
			}
			t.Run("state", func(t *testing.T) { compare(t, f, fsmtest.New(t).Step) })
			t.Run("restored", func(t *testing.T) { compare(t, f, restoring(fsmtest.New(t))) })
			t.Run("twins", func(t *testing.T) { compare(t, f, twins(t)) })
			t.Run("log", func(t *testing.T) { compare(t, f, fsmtest.New(t).Logged) })
			t.Run("replicas", func(t *testing.T) {
				r := newReplicas(t, fsm.NewestLevel)
				compare(t, f, r.step)
				r.verify()
			})
		})
	}
}

// A player runs one command of a transcript.
type player func(transcript.Command) resp.Value

func play(t *testing.T, f *transcript.File, do player) *transcript.File {
	t.Helper()
	got, err := f.Run(nil, func(c transcript.Command) (resp.Value, error) {
		if row := fsmtest.RowOf(c); row == nil {
			return resp.Nil, fmt.Errorf("no such command")
		} else if !row.ArityOK(len(c.Args)) {
			return resp.Nil, fmt.Errorf("wrong number of arguments")
		}
		return do(c), nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return got
}

func compare(t *testing.T, f *transcript.File, do player) {
	t.Helper()
	if diff := f.Diff(play(t, f, do)); diff != "" {
		t.Errorf("the replies differ:\n%s", diff)
	}
}

// restoring takes a snapshot after each step and goes on from it.
func restoring(m *fsmtest.Machine) player {
	return func(c transcript.Command) resp.Value {
		v := m.Step(c)
		m.State = fsmtest.Restored(m.T, m.State)
		return v
	}
}

// twins runs two states, one of which is restored at random.
func twins(t *testing.T) player {
	a, b := fsmtest.New(t), fsmtest.New(t)
	chance := random.New(t)
	return func(c transcript.Command) resp.Value {
		v, w := a.Step(c), b.Step(c)
		if transcript.Format(v) != transcript.Format(w) {
			t.Fatalf("%s: one says %+v, the other %+v", c.Text, v, w)
		}
		if chance.IntN(3) == 0 {
			b.State = fsmtest.Restored(t, b.State)
		}
		if !bytes.Equal(fsmtest.Encoded(t, a.State), fsmtest.Encoded(t, b.State)) {
			t.Fatalf("%s: the encodings differ", c.Text)
		}
		return v
	}
}

// A command is added with a transcript. Those of simpledb are compared with its own server,
// and PUBLISH is tested where there are subscribers.
func TestTranscriptsKnowAllCommands(t *testing.T) {
	files, err := transcript.Load("testdata")
	if err != nil {
		t.Fatal(err)
	}
	shown := map[*fsm.Command]bool{}
	for _, f := range files {
		_, err := f.Run(nil, func(c transcript.Command) (resp.Value, error) {
			shown[fsmtest.RowOf(c)] = true
			return resp.Nil, nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range fsm.Commands() {
		elsewhere := c.Flags&(spec.Internal|spec.Container) != 0 || c.Group == spec.SimpleDB || c.Group == spec.Channels
		if !shown[c] && !elsewhere {
			t.Errorf("%s is in no transcript of testdata", c.Name)
		}
	}
}
