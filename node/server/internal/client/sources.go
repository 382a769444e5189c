package client

import (
	"net/url"
	"strings"
	"sync/atomic"

	"github.com/trivetdb/trivet/node/server/internal/command"
)

// sources are the keys that a client has lately taken jobs from. CLIENT LIST shows them, which is the only trace of the
// workers of some libraries.
type sources struct {
	pops uint8 // a worker's keys seldom change, so they are only read when this wraps, or their size differs
	size int
	keys atomic.Pointer[string]
}

// Note is called for each command that takes jobs.
func (s *sources) Note(r *command.Row, args [][]byte) {
	const most = 1 << 10 // bytes
	size := 0
	for _, arg := range args {
		size += 1 + len(arg)
	}
	if s.pops++; s.pops != 0 && size == s.size {
		return
	}
	s.size = size
	var names []string
	bytes := 0
	for _, at := range r.KeysOf(args) {
		if bytes += len(args[at]) + 1; bytes <= most {
			names = append(names, url.QueryEscape(string(args[at])))
		}
	}
	s.keys.Store(new("takes-with=" + strings.ToLower(r.Name) + " takes-from=" + strings.Join(names, ",")))
}

// String returns the fields for CLIENT LIST.
func (s *sources) String() string {
	if keys := s.keys.Load(); keys != nil {
		return *keys
	}
	return "takes-with= takes-from="
}
