package fsm

import (
	"errors"
	"fmt"
	"slices"

	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// This file reads batches without applying them: are they valid, and which commands do they have?

// ErrInvalid is wrapped by the errors of batches that must not go into the log.
var ErrInvalid = errors.New("invalid batch")

// CheckBody checks a batch from another node before it goes into the log. Every node would
// stop at an invalid one, now and at each restart. Level is the cluster's.
func CheckBody(body []byte, level uint64) error {
	d := decoder{b: body}
	for len(d.b) > 0 && d.err == nil {
		_, n := d.group(level)
		for ; n > 0 && d.err == nil; n-- {
			if err := d.check(); err != nil {
				return fmt.Errorf("%w: %w", ErrInvalid, err)
			}
		}
	}
	if d.err != nil {
		return fmt.Errorf("%w: %w", ErrInvalid, d.err)
	}
	return nil
}

// check reads a command and reports what is wrong with it.
func (d *decoder) check() error {
	argc := d.uvarint()
	var c *Command
	for i := uint64(0); i < argc && d.err == nil; i++ {
		arg, typed := d.argument()
		switch {
		case d.err != nil:
		case i == 0:
			if c = exec.Lookup(string(arg)); c == nil {
				return fmt.Errorf("unknown command %.64q", arg)
			}
		case typed:
			if _, rest, err := resp.ParseValue(arg, resp.DefaultLimits); err != nil || len(rest) > 0 {
				return fmt.Errorf("command %s with a value that cannot be read", c.Name)
			}
		}
	}
	switch {
	case d.err != nil:
		return d.err
	case c == nil:
		return errors.New("a command without a name")
	case c.Flags&spec.Local != 0 || !c.ArityOK(int(argc)):
		return fmt.Errorf("command %s with %d arguments", c.Name, argc)
	}
	return nil
}

// Names returns the names of the commands in a batch's body, each once and in order, up to
// the first damage.
func Names(body []byte) (names []string) {
	d := decoder{b: body}
	for len(d.b) > 0 && d.err == nil {
		for _, n := d.group(NewestLevel); n > 0 && d.err == nil; n-- {
			names = d.name(names)
		}
	}
	return names
}

// name reads a command and adds its name if it is new. For a wrapper it is that of the client's
// command within.
func (d *decoder) name(names []string) []string {
	argc, at := d.uvarint(), uint64(0)
	for i := uint64(0); i < argc && d.err == nil; i++ {
		switch arg, _ := d.argument(); {
		case i != at || d.err != nil:
		case exec.Wraps(arg) && at+2 < argc:
			at += 2
		case !slices.Contains(names, string(arg)):
			names = append(names, string(arg))
		}
	}
	return names
}

// CountCommands returns the number of commands in a batch's body.
func CountCommands(body []byte) int {
	d := decoder{b: body}
	count := 0
	for len(d.b) > 0 && d.err == nil {
		for _, n := d.group(NewestLevel); n > 0 && d.err == nil; n-- {
			d.skip()
			count++
		}
	}
	return count
}

// First returns the arguments of the group's first command. They share the group's memory.
// Argument 0, the name, is nil, since Add ignores it.
func (g *Group) First() [][]byte {
	d := decoder{b: g.buf}
	n := d.uvarint()
	args := make([][]byte, 0, min(n, uint64(len(d.b))))
	for ; n > 0 && d.err == nil; n-- {
		args = append(args, d.bytes(d.uvarint()>>1))
	}
	if len(args) == 0 {
		return [][]byte{nil}
	}
	args[0] = nil
	return args
}
