package queues

import (
	"context"

	"github.com/trivetdb/trivet/node/queues/internal/action"
	"github.com/trivetdb/trivet/node/queues/internal/catalog"
	"github.com/trivetdb/trivet/node/queues/internal/libraries"
	"github.com/trivetdb/trivet/node/queues/internal/libraries/plain"
	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/restore"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// The types that callers use. Each is described in its own package.
type (
	Do     = wire.Do
	Conn   = wire.Conn
	Run    = wire.Run
	RunAll = wire.RunAll

	Selection = wire.Selection

	Queue       = model.Queue
	State       = model.State
	Limit       = model.Limit
	History     = model.History
	Job         = model.Job
	Relative    = model.Relative
	Query       = model.Query
	Filter      = model.Filter
	Page        = model.Page
	ErrorGroup  = model.ErrorGroup
	ErrorGroups = model.ErrorGroups

	Action    = model.Action
	Request   = model.Request
	Parents   = model.Parents
	Relatives = model.Relatives
	Plan      = action.Plan
	Progress  = action.Progress

	Catalog   = catalog.Catalog
	ListQuery = catalog.ListQuery
	Search    = catalog.Search

	Restore      = restore.Restore
	RestoreCount = restore.Count
	Arrivals     = restore.Arrivals
)

// The constants that callers use.
const (
	Waiting, Running, Delayed, Deferred, Failed, Completed = model.Waiting, model.Running, model.Delayed, model.Deferred, model.Failed, model.Completed
	Retry, Delete, RunNow, Move, Pause, Resume             = model.Retry, model.Delete, model.RunNow, model.Move, model.Pause, model.Resume

	Release = model.Release

	DeleteParents, RunParents    = model.DeleteParents, model.RunParents
	All, Leases                  = model.All, plain.Leases
	SampleInterval, TendInterval = model.SampleInterval, catalog.TendInterval
)

// The kinds of errors, for errors.Is. The errors themselves are sentences for the user.
var ErrNotFound, ErrInvalid, ErrUnsupported = message.ErrNotFound, message.ErrInvalid, message.ErrUnsupported

// ParseState returns the state with a name.
func ParseState(name string) (State, error) { return model.ParseState(name) }

// NewCatalog returns a Catalog. Open returns a connection to the node's own data, without restrictions.
func NewCatalog(open func() Do, search Search) *Catalog { return catalog.New(open, search) }

// CatalogKeys returns the test for the keys that a Search has to find, and a number that changes with its answers.
func CatalogKeys() (id uint32, wants func(key, kind string) bool) {
	return catalog.WantsID(), catalog.Wants
}

// NewPlan counts the jobs of a request, and changes nothing.
func NewPlan(ctx context.Context, conn Conn, q *Queue, r Request) (*Plan, error) {
	return action.NewPlan(ctx, conn, q, r)
}

// IsBookkeeping reports whether a key looks like one that a library's idle workers create without a deadline.
func IsBookkeeping(key string) bool { return libraries.Bookkeeping().MatchString(key) }
