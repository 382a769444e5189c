// Package notify has the classes and messages of keyspace notifications.
//
// Each node makes them as it applies an entry, for its own subscribers, in order with published
// messages. They are not replicated, but the setting notify-keyspace-events is.
package notify
