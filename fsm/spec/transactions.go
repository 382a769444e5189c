package spec

import "github.com/trivetdb/trivet/fsm/internal/level"

// The TX commands are for nodes alone, see fsm/internal/commands/transaction.
var transactionsRows = []Row{
	{Name: "TX|WATCH", Arity: -1, Flags: Write | Internal | Alias, Memory: Builds, Role: Measured, Propagation: Indirect, Group: Transactions, Since: "1.0.0",
		Summary: "Skip the rest of the group unless the keys have the given revisions."},
	{Name: "TX|SELECT", Arity: 2, Flags: Write | Internal | Alias, Memory: Builds, Role: Measured, Propagation: Indirect, Group: Transactions, Since: "1.0.0",
		Summary: "Use another database for the rest of the group."},
	{Name: "TX|ADMIT", Arity: 1, Flags: Write | Internal | Alias, Memory: Builds, Role: Measured, Propagation: Indirect, Group: Transactions, Since: "1.0.0",
		Summary: "Skip the rest of the group if the data exceeds maxmemory."},
	{Name: "TX|REVISION", Arity: 2, Flags: Read | Internal | Alias, Memory: Builds, Keys: Keys{1, 1, 1}, Group: Transactions, Since: "1.0.0",
		Summary: "Get the revision of a key."},
	{Name: "TX|WOKEN", Arity: 1, Flags: Write | Internal | Alias, Memory: Builds, Role: Measured, Propagation: Indirect, Group: Transactions, Since: "2.0.0",
		Summary: "Make the next blocking command ignore keys of the wrong type, because it has already waited."},
	{Name: "TX|POP", Arity: -4, Flags: Write | Internal | Alias, Feature: level.TrackedPops, Memory: Seeks, Role: Measured, Propagation: Indirect, Group: Transactions, Since: "7.2.0",
		Summary: "Run a command that pops, and keep what it pops under a number until the client has it."},
	{Name: "TX|DELIVERED", Arity: -2, Flags: Write | Internal | Alias, Feature: level.TrackedPops, Memory: Builds, Role: Measured, Propagation: Indirect, Group: Transactions, Since: "7.2.0",
		Summary: "Forget pops whose clients have the reply."},
	{Name: "TX|UNDELIVERED", Arity: -2, Flags: Write | Internal | Alias, Feature: level.TrackedPops, Memory: Builds, Role: Measured, Propagation: Indirect, Group: Transactions, Since: "7.2.0",
		Summary: "Return the elements of pops to their keys, since the clients never got the reply."},
	{Name: "TX|LOST", Arity: 3, Flags: Write | Internal | Alias, Feature: level.TrackedPops, Memory: Builds, Role: Measured, Propagation: Indirect, Group: Transactions, Since: "7.2.0",
		Summary: "Return the elements of all pops that a node's clients may not have got: the node is lost, or was started again."},
	{Name: "TX|AS", Arity: -3, Flags: Write | Internal | Alias, Memory: Builds, Role: Measured, Propagation: Indirect, Group: Transactions, Since: "6.0.0",
		Summary: "Run a script as a user, who may be denied what it calls."},
	{Name: "MULTI", Arity: 1, Flags: ofClient | Fast | AllowBusy | Unqueued, Group: Transactions, Since: "1.2.0",
		Summary: "Start a transaction, and queue the commands that follow."},
	{Name: "DISCARD", Arity: 1, Flags: ofClient | Fast | AllowBusy | Unqueued, Group: Transactions, Since: "2.0.0",
		Summary: "Discard the queued transaction."},
	{Name: "EXEC", Arity: 1, Flags: ofClient | SkipSlowlog | Unqueued, Group: Transactions, Since: "1.2.0",
		Summary: "Run the queued transaction atomically."},
	{Name: "WATCH", Arity: -2, Flags: ofClient | Fast | AllowBusy | Unqueued, Keys: Keys{1, -1, 1}, Uses: []KeyUse{looks}, Group: Transactions, Since: "2.2.0",
		Usage:   "key [key ...]",
		Summary: "Abort the next transaction if any of the keys changes first."},
	{Name: "UNWATCH", Arity: 1, Flags: ofClient | Fast | AllowBusy, Group: Transactions, Since: "2.2.0",
		Summary: "Stop watching all keys."},
}
