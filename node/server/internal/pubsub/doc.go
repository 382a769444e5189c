// Package pubsub knows a node's subscribers and gives them the messages that were
// published anywhere in the cluster: [Hub].
//
// The invariant: a subscriber gets all messages from its subscription on, in the order
// of the log, or it is disconnected. And whoever applies the log never waits for
// subscribers: what takes more than a moment is delivered by a goroutine.
package pubsub
