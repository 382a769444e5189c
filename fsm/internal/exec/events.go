package exec

import (
	"bytes"
	"fmt"

	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/replication"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/resp"
)

// The feed has marks for the moments that an archive can restore: each second, and each flush or purge.

// Advance moves the time to that of an entry, and begins its effects.
func (s *Store) Advance(logTime int64) {
	now := s.Setback.ClusterTime(logTime)
	ticks := now/1000 > s.Now/1000
	s.Now = max(s.Now, now)
	s.Recorder.Begin(&s.Feed, s.Now, settings.NodeMemoryOf(s.Settings))
	if ticks && s.Feeds() && level.Archives.On(s.Level) {
		s.Recorder.Add(0, s.TimeNote()...)
	}
}

// TimeNote returns the feed's mark of the present time.
func (s *Store) TimeNote() []any {
	note := []any{replication.NoteWords, replication.NoteTime, s.Now}
	if s.Follows() && level.ChainedLag.On(s.Level) {
		note = append(note, s.Link.AsOf)
	}
	return note
}

// leastPurge is the length from which deleting a key is an event. Libraries delete shorter lists with each job.
const leastPurge = 10

// eventOf describes a command that is about to flush or purge, and otherwise returns "". Its names are not escaped,
// since that would depend on Go's version of Unicode.
func eventOf(tx *Tx, c *Command, args [][]byte) string {
	s := tx.st
	if !s.Feeds() || !tx.Has(level.Archives) {
		return ""
	}
	name := c.Name
	for (name == "TX|POP" || name == "TX|AS") && len(args) > 2 { // they run a script without Call
		name, args = string(args[2]), args[2:]
	}
	if name != c.Name && name != "EVAL" {
		return ""
	}
	switch name {
	case "FLUSHALL":
		return fmt.Sprintf("%sFLUSHALL of %d keys", replication.FlushEvent, s.overview().Keys)
	case "FLUSHDB", "FLUSH", "CLASSIC|FLUSH", "SIMPLEDB|FLUSH", "SIMPLEDB|FLUSHALL":
		return fmt.Sprintf("%sFLUSHDB of %d keys in database %d", replication.FlushEvent, s.Keys.DBs.At(tx.DB).Len(), tx.DB)
	case "SWAPDB":
		return fmt.Sprintf("%sSWAPDB %.2s %.2s", replication.FlushEvent, args[1], args[2])
	case "DEL", "UNLINK", "DELETE":
		for _, key := range args[1:] {
			o := s.Keys.DBs.At(tx.DB).Get(key)
			if o != nil && (o.Kind == keyspace.List || o.Kind == keyspace.ZSet || o.Kind == keyspace.Stream) && o.Length() >= leastPurge {
				return fmt.Sprintf("%s%s of %d elements in database %d: %.200s", replication.PurgeEvent, c.Name, o.Length(), tx.DB, key)
			}
		}
	case "EVAL": // node/queues/internal/action/prelude.lua explains the arguments
		if len(args) > 7 && string(args[4]) == "delete" && bytes.HasPrefix(args[1], []byte("-- trivet job action\n")) {
			return fmt.Sprintf("%spurge of %.20s jobs in database %d: %.200s", replication.PurgeEvent, args[7], tx.DB, args[6])
		}
	}
	return ""
}

func callAnnounced(tx *Tx, c *Command, args [][]byte, event string) resp.Value {
	before := tx.st.Recorder.Mark()
	v := tx.callReplicated(c, args)
	if tx.st.Recorder.Since(before) > 0 {
		tx.Propagate("PING", event)
	}
	return v
}
