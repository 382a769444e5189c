package netio

import "github.com/trivetdb/trivet/node/server/internal/budget"

// A Use is one of the things that a client makes its node hold.
type Use uint8

// What takes memory for a client.
const (
	UsedByReplies  = Use(budget.Replies)
	UsedByRequests = Use(budget.Requests)
	UsedByWrites   = Use(budget.Writes)
	UsedByQueue    = Use(budget.Queue)
	UsedByChannels = Use(budget.Channels)
)

// A Usage counts the memory of one client, for an Output outside the server. All methods may be called
// from many goroutines.
type Usage struct{ account *budget.Account }

// A TotalUsage counts the memory of all such clients.
type TotalUsage struct{ budget *budget.Budget }

// NewTotalUsage returns a total without a limit.
func NewTotalUsage() *TotalUsage { return &TotalUsage{budget.New(nil)} }

// NewUsage returns the usage of a client, which counts for t.
func (t *TotalUsage) NewUsage() *Usage { return &Usage{t.budget.NewAccount()} }

// Bytes returns how much is held for all clients.
func (t *TotalUsage) Bytes() int64 { return t.budget.Bytes() }

// SetLimit bounds the total; 0 is no limit.
func (t *TotalUsage) SetLimit(bytes int64) { t.budget.SetLimit(bytes) }

// Exceeded reports whether more is held than the limit.
func (t *TotalUsage) Exceeded() bool { return t.budget.Exceeded() }

// Over tells each time that the limit is passed.
func (t *TotalUsage) Over() <-chan struct{} { return t.budget.Over() }

// Set says how many bytes one kind takes now.
func (u *Usage) Set(what Use, n int) { u.account.Set(budget.Use(what), n) }

// Get returns the bytes of one kind.
func (u *Usage) Get(what Use) int64 { return u.account.Get(budget.Use(what)) }

// Total returns the bytes of all kinds.
func (u *Usage) Total() int64 { return u.account.Total() + u.account.Get(budget.Messages) }

// End stops counting: the client is gone. It reports whether it was counted before.
func (u *Usage) End() bool { return u.account.End() }

// Ended reports whether End was called.
func (u *Usage) Ended() bool { return u.account.Ended() }
