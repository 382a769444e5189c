package fsm_test

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
)

// TestRecorded applies entries that an earlier version has written, each file at its
// level, and comes to the state that it came to, whose snapshot is the last line. What
// is in a log or a snapshot must be understood for ever, so files are added here, never
// renewed. TestRecordings covers all levels.
func TestRecorded(t *testing.T) {
	for _, level := range []uint64{0, 1, 3} {
		text, err := os.ReadFile(fmt.Sprintf("testdata/recorded/level%d", level))
		if err != nil {
			t.Fatal(err)
		}
		lines := strings.Fields(string(text))
		st := fsm.NewStateAt(level)
		for i, line := range lines {
			data, err := base64.StdEncoding.DecodeString(line)
			if err != nil {
				t.Fatal(err)
			}
			if i == len(lines)-1 {
				back, err := fsm.Decode(bytes.NewReader(data))
				if err != nil {
					t.Fatalf("level %d: %v", level, err)
				}
				now := fsmtest.Encoded(t, st)
				if !bytes.Equal(fsmtest.Encoded(t, back), now) {
					t.Errorf("level %d: the states differ", level)
				}
				if level != 1 && !bytes.Equal(data, now) { // level 1's still has the format byte of level 0
					t.Errorf("level %d: the state encodes to other bytes", level)
				}
				break
			}
			e, err := fsm.DecodeEntry(data)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := st.Apply(uint64(i+1), e); err != nil {
				t.Fatalf("level %d, line %d: %v", level, i+1, err)
			}
		}
	}
}
