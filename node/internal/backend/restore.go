package backend

import (
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/backup"
)

// RestoreOptions are what an operator has agreed to.
type RestoreOptions struct {
	Force bool // replace the keys that are there
	Users acl.Import
}

// Restored describes a backup that was restored.
type Restored struct {
	backup.Header
	LeftOut []string // its users that the cluster has not taken
}
