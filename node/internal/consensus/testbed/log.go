package testbed

import (
	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/internal/store"
)

// EntrySizes returns the size of each entry in a directory's log.
func EntrySizes(dir *store.Dir) (sizes []int, err error) {
	log := dir.Log()
	first, err := log.FirstIndex()
	if err != nil {
		return nil, err
	}
	last, err := log.LastIndex()
	for i := first; i > 0 && i <= last; i++ {
		var e raft.Log
		if log.GetLog(i, &e) == nil { // otherwise it has just been cut off
			sizes = append(sizes, len(e.Data))
		}
	}
	return sizes, err
}
