package fsm_test

import (
	"bytes"
	"path/filepath"
	"testing"

	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/test/transcript"
)

// TestScripts runs the scripts whose replies a real Redis gave, see test/redis,
// and those that are known to differ. Two states must stay equal.
func TestScripts(t *testing.T) {
	files, err := transcript.LoadScripts("testdata/scripts")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		t.Run(filepath.Base(f.Name), func(t *testing.T) {
			a, b := fsmtest.New(t), fsmtest.New(t)
			for _, s := range f.Scripts {
				got := fsmtest.EvalText(a, s.Code)
				if other := fsmtest.EvalText(b, s.Code); got != other {
					t.Errorf("%s:%d: one state answers\n%s\nthe other\n%s", f.Name, s.Line, got, other)
				}
				if *rewriting && s.Differs {
					s.Want = got
				} else if got != s.Want {
					t.Errorf("%s:%d: %s\ngot\n%s\nwant\n%s", f.Name, s.Line, s.Code, got, s.Want)
				}
			}
			if !bytes.Equal(fsmtest.Encoded(t, a.State), fsmtest.Encoded(t, b.State)) {
				t.Error("the states differ")
			}
			fsmtest.Restored(t, a.State)
			if *rewriting {
				if err := f.Save(); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}
