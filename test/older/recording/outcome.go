package recording

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"strings"
)

// The aspects of an outcome.
const (
	input = iota // the entry itself
	replies
	messages
	state
	steps
	stream
	aspects
)

var aspectNames = [aspects]string{"input", "replies", "messages", "state", "steps", "stream"}

// An Outcome is what came of an entry, or of a snapshot.
type Outcome struct {
	Index uint64
	// Sums are the hashes of the aspects. One is 0 if the version cannot tell it, or it was not looked at.
	Sums [aspects]uint64

	place string
	line  *line
	data  [aspects][]byte
}

func (o *Outcome) set(aspect int, data []byte) {
	sum := sha256.Sum256(data)
	o.Sums[aspect], o.data[aspect] = binary.LittleEndian.Uint64(sum[:])|1, data
}

// Differs returns the names of the aspects that both outcomes have, and in which they differ.
func (o *Outcome) Differs(other *Outcome) (names []string) {
	for i, sum := range o.Sums {
		if sum != 0 && other.Sums[i] != 0 && sum != other.Sums[i] {
			names = append(names, aspectNames[i])
		}
	}
	return names
}

// String shows the entry's line, and the start of each aspect.
func (o *Outcome) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "entry %d, %s", o.Index, o.place)
	if o.line != nil {
		fmt.Fprintf(&b, ":%d: %.300s", o.line.number, o.line.text)
	}
	for i := replies; i < aspects; i++ {
		if data := o.data[i]; len(data) > 0 {
			fmt.Fprintf(&b, "\n\t%s (%d bytes): %.400q", aspectNames[i], len(data), data)
		}
	}
	return b.String()
}
