package model

import (
	"slices"

	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// A Flow has the jobs that a job waits for, and those that wait for it.
type Flow struct {
	Parents  []Relative `json:"parents,omitempty"`
	Children []Relative `json:"children,omitempty"`
	More     int64      `json:"more,omitempty"` // children that are left out
}

// A Relative is a job in a Flow, with its own children.
type Relative struct {
	Queue   string `json:"queue"`
	QueueID string `json:"queue_id"`
	ID      string `json:"id"`
	Name    string `json:"name"`
	State   State  `json:"state"` // "" if it is gone, or the user may not read it
	Flow
}

// A Kin is a Relative whose own relatives are only named.
type Kin struct {
	Relative
	ParentNames, ChildNames []string
}

const (
	maxSiblings  = 50
	maxRelatives = 200
)

// readFlow reads the tree level by level, so that one large branch cannot hide the others. It returns nil for a job that has none.
func (q *Queue) readFlow(c *wire.Client, id string) (*Flow, error) {
	if q.Lib.Relative == nil {
		return nil, nil
	}
	root, err := q.Lib.Relative(c, q, q.Prefix+id)
	if err != nil || len(root.ParentNames)+len(root.ChildNames) == 0 {
		return nil, err
	}
	for _, name := range root.ParentNames {
		parent, err := q.relative(c, name)
		if err != nil {
			return nil, err
		}
		parent.More = 0
		root.Parents = append(root.Parents, parent.Relative)
	}
	type branch struct {
		*Flow
		names []string
	}
	for open, left := []branch{{&root.Flow, root.ChildNames}}, maxRelatives; len(open) > 0; open = open[1:] {
		b := open[0]
		b.Children = make([]Relative, min(len(b.names), left))
		b.More, left = b.More+int64(len(b.names)-len(b.Children)), left-len(b.Children)
		for i := range b.Children {
			child, err := q.relative(c, b.names[i])
			if err != nil {
				return nil, err
			}
			b.Children[i], open = child.Relative, append(open, branch{&b.Children[i].Flow, child.ChildNames})
		}
	}
	return &root.Flow, nil
}

func (q *Queue) relative(c *wire.Client, name string) (Kin, error) {
	k, err := q.Lib.Relative(c, q, name)
	if k.QueueID = (Entry{q.Lib, q.DB, k.Queue, UsualLayout}).ID(); wire.Denied(err) {
		k.State, err = "", nil
	}
	return k, err
}

// SomeMembers returns up to maxSiblings members of a set or sorted set, or fields of a hash, and how many more it has.
func SomeMembers(c *wire.Client, key string) (some []string, more int64, _ error) {
	kind, err := c.Text("TYPE", key)
	command := map[string]string{"set": "SRANDMEMBER", "zset": "ZRANDMEMBER", "hash": "HRANDFIELD"}[kind]
	if err != nil || command == "" {
		return nil, 0, err
	}
	if some, err = c.Texts(command, key, maxSiblings); err != nil {
		return nil, 0, err
	}
	slices.Sort(some)
	all, err := c.Integer(wire.Lengths[kind], key)
	return some, max(all-int64(len(some)), 0), err
}
