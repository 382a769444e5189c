package queues

import "slices"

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

// A kin is a Relative whose own relatives are only named.
type kin struct {
	Relative
	parents, children []string
}

const (
	maxSiblings  = 50
	maxRelatives = 200
)

// flow reads the tree level by level, so that one large branch cannot hide the others. It returns nil for a job that has none.
func (q *Queue) flow(c *client, id string) (*Flow, error) {
	if q.library.relative == nil {
		return nil, nil
	}
	root, err := q.library.relative(c, q.prefix+id)
	if err != nil || len(root.parents)+len(root.children) == 0 {
		return nil, err
	}
	for _, name := range root.parents {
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
	for open, left := []branch{{&root.Flow, root.children}}, maxRelatives; len(open) > 0; open = open[1:] {
		b := open[0]
		b.Children = make([]Relative, min(len(b.names), left))
		b.More, left = b.More+int64(len(b.names)-len(b.Children)), left-len(b.Children)
		for i := range b.Children {
			child, err := q.relative(c, b.names[i])
			if err != nil {
				return nil, err
			}
			b.Children[i], open = child.Relative, append(open, branch{&b.Children[i].Flow, child.children})
		}
	}
	return &root.Flow, nil
}

func (q *Queue) relative(c *client, name string) (kin, error) {
	k, err := q.library.relative(c, name)
	if k.QueueID = (entry{q.library, q.DB, k.Queue, usualLayout}).id(); denied(err) {
		k.State, err = "", nil
	}
	return k, err
}

// someMembers returns up to maxSiblings members of a set or sorted set, or fields of a hash, and how many more it has.
func (c *client) someMembers(key string) (some []string, more int64, _ error) {
	kind, err := c.text("TYPE", key)
	command := map[string]string{"set": "SRANDMEMBER", "zset": "ZRANDMEMBER", "hash": "HRANDFIELD"}[kind]
	if err != nil || command == "" {
		return nil, 0, err
	}
	if some, err = c.texts(command, key, maxSiblings); err != nil {
		return nil, 0, err
	}
	slices.Sort(some)
	all, err := c.integer(lengths[kind], key)
	return some, max(all-int64(len(some)), 0), err
}
