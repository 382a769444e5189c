package store

import (
	"encoding/json"
	"fmt"

	"github.com/trivetdb/trivet/node/internal/vfs"
)

const addressesName = "addresses.json"

// Addresses is what a node has found out about other nodes while it ran at one address.
type Addresses struct {
	Self     string            `json:"self"`               // that address
	Nodes    map[string]string `json:"nodes"`              // addresses, by Raft ID
	Replaced string            `json:"replaced,omitempty"` // the node's cluster, if a recovery has replaced it
}

// Addresses returns what SetAddresses recorded last, or nil.
func (d *Dir) Addresses() (*Addresses, error) {
	b, err := d.readFile(addressesName)
	if err != nil || b == nil {
		return nil, err
	}
	var a Addresses
	if err := json.Unmarshal(b, &a); err != nil {
		return nil, fmt.Errorf("read %s: %w", d.at.join(addressesName), err)
	}
	return &a, nil
}

// SetAddresses records them durably.
func (d *Dir) SetAddresses(a Addresses) error {
	b, err := json.Marshal(a)
	if err != nil {
		return err
	}
	return vfs.Replace(d.files, d.at.join(addressesName), append(b, '\n'))
}
