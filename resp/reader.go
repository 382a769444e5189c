package resp

import (
	"errors"
	"io"
)

const (
	minBuffer = 4 << 10  // the buffer of an idle connection
	maxAhead  = 64 << 10 // the largest buffer for reading ahead
)

const (
	// argCost is the memory of an argument besides its bytes: a span and a slice.
	argCost = 40
	// tailRoom is for the short arguments that often follow a long one.
	tailRoom = 4 << 10
)

// ErrSkip is returned by the function of [Reader.Admit] to refuse a request.
var ErrSkip = errors.New("resp: the request was skipped")

var errMixed = errors.New("resp: a request that one method began was left to the other")

// A Reader reads requests from a stream.
//
// It reads from its source only if the buffer has no complete request. So a source can flush all
// replies before it blocks.
//
// After an error of the source, such as a deadline, the same method may be called again and goes
// on with the request. A [ProtocolError] is final. At the end of the stream the error is io.EOF
// between requests and io.ErrUnexpectedEOF within one.
//
// A Reader must be used by one goroutine at a time.
type Reader struct {
	src io.Reader
	lim Limits

	buf        []byte // buf[start:end] is read and not consumed
	start, end int
	most       int   // bytes of the largest buffer that needs no admission
	burst      int   // bytes that arrived since the buffer was last empty
	ahead      bool  // the last read filled the buffer, so there is probably more
	late       error // came from src with the last bytes, to be returned after them
	broken     error // a ProtocolError, or that of Spool.Load

	cmd  command
	args [][]byte // what ReadCommand returned last
	val  parser

	admit    func(length, memory int) error // may be nil
	admitted int                            // bytes of memory for the request at hand
	skipping bool                           // the command at hand is refused
	diverted diversion
}

// NewReader returns a Reader of requests from src.
func NewReader(src io.Reader, lim Limits) *Reader {
	lim = lim.orDefault()
	return &Reader{src: src, lim: lim, most: maxAhead, cmd: newCommand(), val: newParser(lim)}
}

// SetLimits changes the limits from the next request on.
func (r *Reader) SetLimits(lim Limits) {
	r.lim = lim.orDefault()
	r.val.lim = r.lim
}

// Admit has the reader call f before it takes more than 64 KiB of memory for a request, and whenever it needs
// more. Length is how long the request is at least, and memory what it will take from then on. The
// reader keeps none of that memory once it has returned the request.
//
// F may wait. Its error is returned like one of the source. After ErrSkip, ReadCommand first discards the
// request as it arrives, and ReadValue fails for good.
func (r *Reader) Admit(f func(length, memory int) error) { r.admit = f }

// Speak sets the dialect of ReadValue. Only SimpleDB differs from the others.
func (r *Reader) Speak(d Dialect) { r.val.in = d }

// ReadCommand reads one request, which is an array of bulk strings or an inline command, and
// returns its arguments. Like Redis it skips empty requests. The arguments are slices of the
// reader's buffer, valid until r reads again. The caller may change their bytes, and append to them.
func (r *Reader) ReadCommand() ([][]byte, error) {
	if r.broken != nil {
		return nil, r.broken
	}
	if r.val.begun() {
		return nil, errMixed
	}
	for {
		b := r.buf[r.start:r.end]
		whole, err := r.cmd.parse(b, &r.lim)
		switch {
		case err != nil:
			r.broken = err
			return nil, err
		case r.diverted.spool != nil:
			err = r.spoolMore(whole)
		case whole && r.skipping:
			r.start += r.cmd.pos
			r.cmd.reset()
			r.skipping = false
			r.letGo()
			return nil, ErrSkip
		case whole:
			r.start += r.cmd.pos
			args := r.args[:0]
			for _, s := range r.cmd.args {
				args = append(args, b[s.from:s.to:s.to])
			}
			r.args = args
			r.cmd.reset()
			if r.admitted > 0 {
				r.letGo()
			}
			if len(args) > 0 {
				return args, nil
			}
		default:
			if r.skipping {
				r.start += r.cmd.drop(len(b))
				r.letGo()
			}
			err = r.fill(r.cmd.want(), r.start == r.end)
		}
		if err == ErrSkip {
			r.skipping = true
		} else if err != nil {
			return nil, err
		}
	}
}

// ReadValue reads one value of any dialect. It refuses a wrong first byte at once, without the
// rest of the line. The value is a copy.
func (r *Reader) ReadValue() (Value, error) {
	if r.broken != nil {
		return Value{}, r.broken
	}
	if r.cmd.begun() {
		return Value{}, errMixed
	}
	for {
		v, n, whole, err := r.val.parse(r.buf[r.start:r.end])
		r.start += n
		switch {
		case err != nil:
			r.broken = err
			return Value{}, err
		case whole:
			if r.admitted > 0 {
				r.letGo()
			}
			return v, nil
		}
		if err := r.fill(r.val.want(), r.start == r.end && !r.val.begun()); err == ErrSkip {
			r.broken = errTooLarge
			return Value{}, r.broken
		} else if err != nil {
			return Value{}, err
		}
	}
}

// LimitAhead lowers the size up to which the reader buffers requests without asking the function of [Reader.Admit].
// It keeps that between 4 and 64 KiB.
func (r *Reader) LimitAhead(bytes int) { r.most = min(max(bytes, minBuffer), maxAhead) }

// Await reads more from the source and keeps it for the next request. It is for a caller that does
// not want that request yet, and must know when the stream ends.
func (r *Reader) Await() error { return r.fill(0, r.start == r.end) }

// Shed frees the memory of the last command if it was a long one, and nothing else is buffered. It is for a caller that has
// copied the arguments, and may now wait for hours.
func (r *Reader) Shed() {
	if r.start == r.end && len(r.buf) > minBuffer {
		r.buf, r.start, r.end, r.ahead = nil, 0, 0, false
		r.args, r.cmd.args = nil, nil
	}
}

// Upcoming fills the capacity of keys with the first argument of each command that is buffered whole, or nil for one
// that has none. It consumes nothing, leaves the arguments of the last command valid, and stops at an inline command.
func (r *Reader) Upcoming(keys [][]byte) [][]byte {
	if r.cmd.begun() {
		return keys
	}
	for b := r.buf[r.start:r.end]; len(keys) < cap(keys) && len(b) > 0 && b[0] == '*'; r.cmd.reset() {
		if whole, err := r.cmd.parse(b, &r.lim); !whole || err != nil {
			r.cmd.reset()
			break
		}
		var key []byte
		if args := r.cmd.args; len(args) > 1 {
			key = b[args[1].from:args[1].to]
		}
		keys, b = append(keys, key), b[r.cmd.pos:]
	}
	return keys
}

// Buffered returns how many bytes are read and not consumed.
func (r *Reader) Buffered() int { return r.end - r.start }

// fill reads at least a byte from the source, unless the request gets diverted. want is how many bytes the request needs, or 0 if
// that is unknown. idle says that no request has begun. A source may return nothing without
// an error, as io.Reader allows, but not for ever.
func (r *Reader) fill(want int, idle bool) error {
	size := r.nextSize(want, idle)
	if r.diverted.spool == nil {
		if err := r.ask(want, size); err != nil || r.diverted.spool != nil {
			return err
		}
	}
	if size != len(r.buf) {
		r.replace(copyLong(make([]byte, 0, size), r.buf[:r.end])[:size])
	}
	end := size
	if r.admitted > 0 { // so that little of the next request is in this one's memory
		end = min(end, max(want, r.end)+r.most/2)
	}
	for range 100 {
		if err := r.late; err != nil {
			r.late = nil
			if err == io.EOF && !idle {
				err = io.ErrUnexpectedEOF
			}
			return err
		}
		n, err := r.src.Read(r.buf[r.end:end])
		r.end += n
		r.burst += n
		r.ahead = r.end == len(r.buf)
		r.late = err
		if n > 0 {
			return nil
		}
	}
	return io.ErrNoProgress
}

// ask has the request at hand admitted with a buffer of that size, unless it is small.
func (r *Reader) ask(want, size int) error {
	memory := r.val.used + argCost*len(r.cmd.args)
	if size > r.most {
		memory += size
	}
	if r.admit == nil || r.skipping || memory <= max(r.admitted, r.most) {
		return nil
	}
	err := r.admit(r.val.used+max(want, r.end), memory)
	if err == nil {
		r.admitted = memory
	}
	return err
}

// letGo leaves the memory of an admitted request to whoever still uses its arguments.
func (r *Reader) letGo() {
	if rest := r.buf[r.start:r.end]; len(r.buf) > r.most {
		r.buf = make([]byte, max(len(rest), r.most))
		r.start, r.end = 0, copy(r.buf, rest)
	}
	r.args, r.cmd.args, r.admitted = nil, nil, 0
}

// nextSize moves what is buffered to the front, and returns the size of a buffer with room for more.
func (r *Reader) nextSize(want int, idle bool) int {
	have := r.end - r.start
	if r.start > 0 { // at most once per request, which starts at 0 then
		copy(r.buf, r.buf[r.start:r.end])
		r.start, r.end = 0, have
	}
	if idle {
		// The next read may last for hours. It gives back a buffer that is larger
		// than the last requests needed, and keeps one in steady use.
		if len(r.buf) > r.most || len(r.buf) > minBuffer && r.burst <= minBuffer {
			r.replace(nil)
			r.ahead = false
		}
		if cap(r.args) > 1024 {
			r.args, r.cmd.args = nil, nil
		}
		r.burst = 0
	}
	size := len(r.buf)
	switch {
	case size == 0:
		size = minBuffer
	case have == size && r.admit != nil && size < r.most:
		size = min(2*size, r.most) // a header alone gets nobody a turn
	case have == size && r.admit != nil:
		size = max(want, size, min(size+size/2, r.lim.Total)) + tailRoom
	case have == size:
		// Twice what has arrived, whatever a header claims, or less if the request
		// needs less. It must grow by a quarter at least, or a request of many
		// arguments would be copied for each of them.
		size *= 2
		if want < size && want > have+have/4 {
			size = want
		}
	case r.ahead && size < r.most:
		size = min(2*size, r.most)
	}
	return size
}

// replace replaces the buffer and frees the old one.
func (r *Reader) replace(buf []byte) {
	r.buf = buf
	clear(r.args[:cap(r.args)]) // they point to the old buffer
}
