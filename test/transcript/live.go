package transcript

import (
	"fmt"
	"time"

	"github.com/trivetdb/trivet/resp"
)

// RunLive is Run for a server whose clock runs. A TTL or an idle time that differs from the expected
// one by no more than the time that has passed is returned as expected.
func (f *File) RunLive(pick func(*Block) bool, do func(Command) (resp.Value, error)) (*File, error) {
	began := time.Now()
	return f.Run(pick, func(c Command) (resp.Value, error) {
		v, err := do(c)
		if v.Kind == resp.Integer {
			v.Int = c.rewind(v.Int, time.Since(began))
		}
		return v, err
	})
}

// rewind returns the expected reply if elapsed explains why the reply is got, and otherwise got.
func (c Command) rewind(got int64, elapsed time.Duration) int64 {
	var want int64
	if _, err := fmt.Sscanf(c.Want, "(integer) %d\n", &want); err != nil || min(got, want) < 0 {
		return got
	}
	var passed, most int64 // in seconds
	switch {
	case c.Name() == "TTL":
		passed, most = want-got, int64((elapsed+time.Millisecond).Round(time.Second)/time.Second)
	case c.Name() == "OBJECT" && len(c.Args) > 1 && resp.Is([]byte(c.Args[1].Str), "IDLETIME"):
		passed, most = got-want, int64(elapsed/time.Second)+1 // Redis counts the ticks of a clock of seconds
	}
	if 0 < passed && passed <= most {
		return want
	}
	return got
}
