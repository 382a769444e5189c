// Package pubsub knows a node's subscribers and gives them the messages that were
// published anywhere in the cluster: [Hub].
//
// The invariant: a subscriber gets all messages from its subscription on, in the order
// of the log, or it is disconnected. And whoever applies the log never waits for
// subscribers: what takes more than a moment is delivered by a goroutine.
//
// For the reply to PUBLISH, an [Announcer] tells the other nodes how many subscribers each name has
// here, and they keep that in a [Remote]. Neither has any part in delivery, or in the replicated state.
package pubsub
