package transport

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
)

// An Introduction is what each end of a connection says about itself. The dialer's is zero if it
// only asks who is there.
type Introduction struct {
	Node    string // its identity
	Cluster string // "" for none
	Addr    string // that it advertises
	Process string // drawn at each start
}

// maxIntroduction limits the encoded size of an Introduction.
const maxIntroduction = 4096

// Identify asks who runs at addr, whatever its cluster, and fails unless that is the given node.
// It ignores [Options.Route]. Of a version without introductions, only Node and Addr are known.
func (m *Mux) Identify(ctx context.Context, addr, node string) (Introduction, error) {
	found := Introduction{Node: node, Addr: addr}
	conn, err := m.connect(ctx, hello{kind: KindCall, addr: addr, node: node, reached: func(i Introduction) { found = i }})
	if err != nil {
		return Introduction{}, err
	}
	conn.Close()
	return found, nil
}

// appendTo encodes the Introduction as JSON, behind its length.
func (i Introduction) appendTo(b []byte) []byte {
	text, _ := json.Marshal(i) // strings and a bool always can
	return append(binary.BigEndian.AppendUint16(b, uint16(len(text))), text...)
}

func readIntroduction(r io.Reader) (i Introduction, err error) {
	var size uint16
	if err := binary.Read(r, binary.BigEndian, &size); err != nil {
		return i, err
	}
	if size > maxIntroduction {
		return i, fmt.Errorf("introduction of %d bytes exceeds %d", size, maxIntroduction)
	}
	text := make([]byte, size)
	if _, err := io.ReadFull(r, text); err != nil {
		return i, err
	}
	err = json.Unmarshal(text, &i)
	return i, err
}
