package recording

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// A Recording is what came of a run in the releases. It is written on one line:
//
//	run releases input replies messages state steps stream marks
type Recording struct {
	Run
	Releases []string // that agreed on it

	sums  [aspects]uint64 // each over all outcomes
	marks []byte          // a short hash of each outcome, to find the first that differs
}

// markSize is the number of characters in a mark.
const markSize = 2

// Add adds the next outcome.
func (r *Recording) Add(o *Outcome) {
	var all []byte
	for i, sum := range o.Sums {
		all = binary.LittleEndian.AppendUint64(all, sum)
		const odd = 0x9e3779b97f4a7c15
		r.sums[i] = (r.sums[i] ^ r.sums[i]>>32 ^ sum) * odd
	}
	sum := sha256.Sum256(all)
	r.marks = append(r.marks, base64.StdEncoding.EncodeToString(sum[:3])[:markSize]...)
}

// String returns the recording's line.
func (r *Recording) String() string {
	fields := []string{r.Run.String(), strings.Join(r.Releases, ",")}
	for _, sum := range r.sums {
		fields = append(fields, strconv.FormatUint(sum, 36))
	}
	return strings.Join(append(fields, string(r.marks)), " ")
}

var runSyntax = regexp.MustCompile(`^(.+)@(\d\d?)(\+feed)?$`)

// ParseRun reads what Run.String wrote.
func ParseRun(s string) (Run, error) {
	m := runSyntax.FindStringSubmatch(s)
	if m == nil {
		return Run{}, fmt.Errorf("%q is no run, like list@3 or list@4+feed", s)
	}
	level, _ := strconv.Atoi(m[2])
	return Run{m[1], level, m[3] != ""}, nil
}

func parseRecording(line string) (r *Recording, err error) {
	fields := strings.Fields(line)
	if len(fields) != 2+aspects+1 {
		return nil, errors.New("wrong number of fields")
	}
	r = &Recording{Releases: strings.Split(fields[1], ","), marks: []byte(fields[2+aspects])}
	for i := range r.sums {
		if r.sums[i], err = strconv.ParseUint(fields[2+i], 36, 64); err != nil {
			return nil, err
		}
	}
	r.Run, err = ParseRun(fields[0])
	return r, err
}

// Check plays the run with this version. The error shows the first entry that differs from the recording.
func (r *Recording) Check(c *Case) error {
	var got Recording
	err := c.Play(r.Run, func(o *Outcome) error {
		from := len(got.marks)
		if got.Add(o); len(got.marks) > len(r.marks) || string(got.marks[from:]) != string(r.marks[from:len(got.marks)]) {
			return fmt.Errorf("this entry differs from the recording, or one shortly before it left another state: %v", o)
		}
		return nil
	})
	if err != nil {
		return err
	}
	for i, sum := range got.sums {
		if sum != r.sums[i] {
			return fmt.Errorf("the hash of the %s differs from the recording", aspectNames[i])
		}
	}
	return nil
}
