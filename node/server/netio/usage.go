package netio

import "github.com/trivetdb/trivet/node/server/internal/budget"

type (
	// A Use is one of the things that a client makes its node hold.
	Use = budget.Use
	// A Usage counts the memory that a node holds for one client.
	Usage = budget.Account
	// A TotalUsage counts the memory of all clients.
	TotalUsage = budget.Budget
)

// What takes memory for a client.
const (
	UsedByReplies  = budget.Replies
	UsedByRequests = budget.Requests
	UsedByWrites   = budget.Writes
	UsedByQueue    = budget.Queue
	UsedByChannels = budget.Channels
)

// NewTotalUsage returns a total without a limit.
func NewTotalUsage() *TotalUsage { return budget.New(nil) }
