package fsm

import (
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/notify"
)

// A Message was published by an entry. Each node delivers it to its own subscribers, in the order of the log.
type Message = notify.Message

// Databases is the number of databases that SELECT reaches.
const Databases = keyspace.Databases
