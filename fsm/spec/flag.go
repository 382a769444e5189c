package spec

// A Flag says how a command may be used. The first group has the names and meanings
// of Redis's COMMAND reply, the second is trivet's own.
type Flag uint64

// The flags.
const (
	Write           Flag = 1 << iota // may change the state
	Read                             // reads the state, never changes it
	Local                            // answered by the node from its own knowledge
	DenyOOM                          // may grow the data
	Admin                            // for operators
	PubSub                           // about channels
	NoScript                         // not from Lua
	Blocking                         // may wait for data
	Loading                          // allowed while the node has no usable state
	Stale                            // allowed while the node is cut off
	SkipMonitor                      // not shown by MONITOR
	SkipSlowlog                      // not kept by SLOWLOG
	Asking                           // implies ASKING
	Fast                             // never slower than O(log n)
	NoAuth                           // allowed before AUTH
	NoAsyncLoading                   // not during an asynchronous load
	NoMulti                          // not inside MULTI
	MovableKeys                      // key positions depend on arguments
	AllowBusy                        // allowed while a script runs
	NoMandatoryKeys                  // the keys are optional
	Protected                        // needs a configuration switch

	// Logged marks a command that goes through the log like a write, though it
	// changes no data.
	Logged
	// Container marks a row whose second argument names the real command;
	// that command's row is called "CONTAINER|SUBCOMMAND".
	Container
	// ClassicOnly marks a row for classic ports only, in the classic dialect or simpledb's.
	// Its name is "CLASSIC|" or "SIMPLEDB|" followed by the name that clients send.
	ClassicOnly
	// Typed marks a row whose arguments keep the types of the classic protocol.
	Typed
	// Makes marks a read of simpledb that creates an empty value if the key is missing;
	// see SIMPLEDB|MAKE.
	Makes
	// Internal marks a row that only nodes send.
	Internal
	// Unqueued marks a command that MULTI does not queue.
	Unqueued
	// Subscriber marks a command that a RESP2 connection may use while it
	// listens to channels.
	Subscriber
	// Alias marks a second name of another row, unknown to Redis.
	Alias
	// CountAt1 and CountAt2 mark a row whose argument 1 or 2 is the number of keys that
	// follow it. They come on top of those in Keys.
	CountAt1
	CountAt2
	// Paired marks a row with CountAt1 or CountAt2 where each key is followed by a value.
	Paired
	// MayReplicate marks a command that is no write, but is held back by CLIENT PAUSE WRITE.
	MayReplicate
)

// Common sets of flags for Local rows.
const (
	atTheDoor    = Local | NoScript | Loading | Stale | Fast | NoAuth | AllowBusy
	forOperators = Local | Admin | NoScript | Loading | Stale
	ofClient     = Local | NoScript | Loading | Stale
	forHelp      = Local | Loading | Stale
)

// flagNames are in the order in which Redis lists them.
var flagNames = []named[Flag]{
	{Write, "write"}, {Read, "readonly"}, {DenyOOM, "denyoom"}, {Admin, "admin"},
	{PubSub, "pubsub"}, {NoScript, "noscript"}, {Blocking, "blocking"},
	{Loading, "loading"}, {Stale, "stale"}, {SkipMonitor, "skip_monitor"},
	{SkipSlowlog, "skip_slowlog"}, {Asking, "asking"}, {Fast, "fast"},
	{NoAuth, "no_auth"}, {NoAsyncLoading, "no_async_loading"}, {NoMulti, "no_multi"},
	{NoMandatoryKeys, "no_mandatory_keys"}, {MovableKeys, "movablekeys"},
	{AllowBusy, "allow_busy"}, {Protected, "protected"},
}

// Names returns Redis's names of the flags that are set.
func (f Flag) Names() []string { return namesOf(f, flagNames) }

// A named is a bit of a set, with its name in Redis.
type named[T Flag | Tip | KeyUse] struct {
	bit  T
	name string
}

// namesOf returns the names of the bits that are set.
func namesOf[T Flag | Tip | KeyUse](set T, all []named[T]) (names []string) {
	for _, n := range all {
		if set&n.bit != 0 {
			names = append(names, n.name)
		}
	}
	return names
}
