package store

import (
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/internal/vfs"
)

// firstTerm is that of a cluster's first state. Nobody campaigns in it.
const firstTerm = 1

// foundingName is a file that exists from the beginning of a restore until the new cluster has enough voters.
const foundingName = "founding"

// BeginFounding durably marks the directory as one that a restore fills.
func (d *Dir) BeginFounding() error {
	return vfs.Replace(d.files, d.at.join(foundingName), []byte("restore\n"))
}

// Founding reports whether the directory has that mark.
func (d *Dir) Founding() (bool, error) {
	mark, err := d.readFile(foundingName)
	return mark != nil, err
}

// EndFounding removes the mark.
func (d *Dir) EndFounding() error { return d.files.RemoveAll(d.at.join(foundingName)) }

// Unused reports whether the node has neither data nor a vote. Unlike Fresh, it is true after an unfinished Found.
func (d *Dir) Unused() (bool, error) {
	term, _, err := d.stable.find(termKey)
	if err != nil {
		return false, err
	}
	last, err := d.log.LastIndex()
	if err != nil {
		return false, err
	}
	snapshots, err := d.snapshots.List()
	return term <= firstTerm && last == 0 && len(snapshots) == 0, err
}

// A Founding is the beginning of a cluster that has data from the start.
type Founding struct {
	Cluster      string
	Addr         string // of this node, for others
	Index, Level uint64 // of the state
	Write        func(snapshot io.Writer) error
}

// Found makes the node of an unused directory the only voter of a new cluster. The snapshot comes last. If it is
// missing, the node takes itself for a member that has lost its data, and so creates no empty cluster.
func (d *Dir) Found(f Founding) error {
	if err := d.Recluster(f.Cluster); err != nil {
		return err
	}
	if err := errors.Join(d.SetLevel(f.Level), d.stable.SetUint64([]byte(termKey), firstTerm)); err != nil {
		return err
	}
	self := raft.Server{ID: d.RaftID(), Address: raft.ServerAddress(f.Addr)}
	_, encoder := raft.NewInmemTransport(self.Address) // it only encodes addresses
	index := max(f.Index, 1)
	sink, err := d.snapshots.Create(raft.SnapshotVersionMax, index, firstTerm, raft.Configuration{Servers: []raft.Server{self}}, index, encoder)
	if err != nil {
		return fmt.Errorf("create snapshot: %w", err)
	}
	if err := f.Write(sink); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}
