package notify

import (
	"fmt"
	"strconv"
	"strings"
)

// A Message was published by an entry. Each node delivers it to its own subscribers, in
// the order of the log. It is not part of the state.
type Message struct {
	Shard   bool // by SPUBLISH
	Channel string
	Text    string
}

// Messages returns the messages for an event on the channels that are enabled.
func Messages(flags Events, db int, event, key string) []Message {
	var m []Message
	if flags&toKeyspace != 0 {
		m = append(m, Message{Channel: fmt.Sprintf("__keyspace@%d__:%s", db, key), Text: event})
	}
	if flags&toKeyevent != 0 {
		m = append(m, Message{Channel: fmt.Sprintf("__keyevent@%d__:%s", db, event), Text: key})
	}
	return m
}

// AppendSubkeys adds a message for each subkey channel that is enabled.
func AppendSubkeys(m []Message, flags Events, db int, event, key string, fields []string) []Message {
	add := func(kind, name, text string) {
		m = append(m, Message{Channel: fmt.Sprintf("__%s@%d__:%s", kind, db, name), Text: text})
	}
	list := withLengths(fields...)
	if flags&toSubkeyspace != 0 {
		add("subkeyspace", key, event+"|"+list)
	}
	if flags&toSubkeyevent != 0 {
		add("subkeyevent", event, withLengths(key)+"|"+list)
	}
	if flags&ToSubkeyspaceItem != 0 && !strings.Contains(key, "\n") { // it separates key and field
		for _, field := range fields {
			add("subkeyspaceitem", key+"\n"+field, event)
		}
	}
	if flags&toSubkeyspaceEvent != 0 {
		add("subkeyspaceevent", event+"|"+key, list)
	}
	return m
}

// withLengths joins names as in "1:a,3:b,c", which is unambiguous for any bytes.
func withLengths(names ...string) string {
	var b []byte
	for i, name := range names {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(append(strconv.AppendInt(b, int64(len(name)), 10), ':'), name...)
	}
	return string(b)
}
