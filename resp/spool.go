package resp

// A Spool keeps a request outside the reader's memory while it arrives; see [Reader.Divert].
type Spool interface {
	// Append keeps all of p, or reports false and keeps none of it. The reader then takes the request back.
	Append(p []byte) bool
	// Admit is called like the function of [Reader.Admit] before the reader takes the request back.
	Admit(length, memory int) error
	// Load fills p with all that was appended.
	Load(p []byte) error
}

// A diversion is the part of the request at hand that is in a spool.
type diversion struct {
	spool       Spool // nil for none
	bytes, args int
}

// Divert may be called by the function of [Reader.Admit]. Instead of taking the memory, the reader then moves the
// request to a spool until it is whole. Divert reports false unless ReadCommand is reading an array.
func (r *Reader) Divert(to Spool) bool {
	if r.cmd.pos == 0 {
		return false
	}
	r.diverted = diversion{spool: to}
	return true
}

// spoolMore goes on with a diverted request.
func (r *Reader) spoolMore(whole bool) error {
	b, d := r.buf[r.start:r.end], &r.diverted
	switch {
	case d.bytes+max(r.cmd.pos, r.cmd.want()) > r.lim.Total:
		r.broken = errTooBig
		return r.broken
	case whole:
		return r.takeBack()
	case len(b) >= r.most/2 || r.admitted > 0:
		rest := r.cmd
		n := rest.drop(len(b))
		if n == 0 || !d.spool.Append(b[:n]) {
			return r.takeBack()
		}
		d.bytes, d.args = d.bytes+n, d.args+len(r.cmd.args)
		r.cmd, r.start = rest, r.start+n
		r.letGo()
	}
	return r.fill(0, false)
}

// takeBack puts what is in the spool before the rest of the request, and has it parsed again.
func (r *Reader) takeBack() error {
	b, d := r.buf[r.start:r.end], r.diverted
	size := d.bytes + max(r.cmd.want(), len(b)) + tailRoom
	memory := size + argCost*(d.args+len(r.cmd.args))
	err := d.spool.Admit(d.bytes+max(r.cmd.pos, r.cmd.want()), memory)
	if err == nil || err == ErrSkip {
		r.diverted = diversion{}
	}
	if err != nil {
		return err
	}
	buf := make([]byte, d.bytes, size)
	if r.broken = d.spool.Load(buf); r.broken != nil {
		return r.broken
	}
	r.replace(copyLong(buf, b)[:size])
	r.start, r.end, r.admitted = 0, d.bytes+len(b), memory
	r.cmd.reset()
	return nil
}
