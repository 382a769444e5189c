package link

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/resp"
)

// A replication stream is a run of commands in RESP. A block is one command, or MULTI up to its EXEC.

// Limits of a stream.
const (
	// MaxBlock is the size of the largest block, in bytes.
	MaxBlock = 192 << 20
	// maxStreamArgs leaves room for the words of a note around a client's longest command.
	maxStreamArgs = 1<<20 + 16
	maxHeaderLine = 24
)

var errStreamCut = errors.New("the stream ends within a command or a transaction")

// readHeader reads a line with a mark and a length. The size is 0 if b ends before the line does.
func readHeader(b []byte, mark byte) (n int64, size int, err error) {
	head := b[:min(len(b), maxHeaderLine)]
	end := bytes.Index(head, []byte("\r\n"))
	if len(b) == 0 || b[0] == mark && end < 0 && len(b) < maxHeaderLine {
		return 0, 0, nil
	}
	if b[0] == mark && end > 0 {
		if n, ok := num.Parse(b[1:end]); ok && n >= 0 {
			return n, end + 2, nil
		}
	}
	return 0, 0, fmt.Errorf("the stream is damaged: expected %q and a length, got %q", mark, head)
}

// readCommand appends the arguments of the command at the start of b, and returns its size. That is 0 if b
// ends before the command does.
func readCommand(args [][]byte, b []byte) (_ [][]byte, size int, err error) {
	count, at, err := readHeader(b, '*')
	switch {
	case at == 0:
		return args, 0, err
	case count == 0 || count > maxStreamArgs:
		return args, 0, fmt.Errorf("the primary sent a command of %d arguments; trivet takes 1 to %d", count, resp.DefaultLimits.Args)
	}
	for range count {
		n, head, err := readHeader(b[at:], '$')
		if head == 0 {
			return args, 0, err
		}
		if n > int64(syntax.MaxString) {
			return args, 0, fmt.Errorf("the primary sent %s with an argument of %d bytes; trivet's strings end at %d", nameOfCommand(args), n, syntax.MaxString)
		}
		from := at + head
		to := from + int(n)
		if at = to + 2; at > len(b) {
			return args, 0, nil
		}
		if string(b[to:at]) != "\r\n" {
			return args, 0, fmt.Errorf("the stream is damaged: an argument of %s is not as long as it says", nameOfCommand(args))
		}
		args = append(args, b[from:to:to])
	}
	return args, at, nil
}

// nameOfCommand names a command and its first argument, which is usually its key, for a message.
func nameOfCommand(args [][]byte) string {
	switch {
	case len(args) == 0:
		return "a command"
	case len(args) == 1 || resp.Is(args[0], "EVAL"):
		return fmt.Sprintf("%.64q", args[0])
	}
	return fmt.Sprintf("%.64q %.200q", args[0], args[1])
}

// A BlockScanner finds the whole blocks in a stream as it arrives. The zero value is ready.
type BlockScanner struct {
	scanned, whole int
	inMulti        bool
	args           [][]byte
}

// Scan returns how many bytes at the start of b are whole blocks. It stops at the first end of a block from
// enough bytes on. Each call must get the bytes of the last one again, and any that have arrived since. An error
// is returned only once there is no whole block before it.
func (s *BlockScanner) Scan(b []byte, enough int) (whole int, err error) {
	for s.whole < enough {
		var size int
		s.args, size, err = readCommand(s.args[:0], b[s.scanned:])
		if size == 0 {
			break
		}
		if s.scanned+size-s.whole > MaxBlock {
			break
		}
		s.scanned += size
		s.inMulti = resp.Is(s.args[0], "MULTI") || s.inMulti && !resp.Is(s.args[0], "EXEC")
		if !s.inMulti {
			s.whole = s.scanned
		}
	}
	clear(s.args)
	switch {
	case s.whole > 0:
		return s.whole, nil
	case err == nil && len(b) > MaxBlock:
		err = fmt.Errorf("the primary sent a command or transaction of more than %d MiB, trivet's limit", MaxBlock>>20)
	}
	return 0, err
}

// Drop is called when the first n bytes, which are whole blocks, were removed from the stream.
func (s *BlockScanner) Drop(n int) { s.scanned, s.whole = s.scanned-n, s.whole-n }
