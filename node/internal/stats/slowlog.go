package stats

import (
	"slices"
	"strconv"
	"sync"
	"time"
)

const (
	maxSlowArgs  = 32
	maxSlowBytes = 128 // of an argument
)

// A SlowLog keeps the commands that took long, for SLOWLOG.
type SlowLog struct {
	mu      sync.Mutex
	nextID  int64
	entries []SlowCommand // the newest last
}

// A SlowCommand is an entry of SLOWLOG.
type SlowCommand struct {
	ID         int64
	At         time.Time // of its reply
	Took       time.Duration
	Command    string   // its name, as metrics show it: config|set
	Keys       int      // how many it names
	More       int      // other commands that went through the log with it
	Args       []string // see SlowArgs
	Addr, Name string   // of the client
	User       string
}

// Add logs a command, and keeps at most so many entries.
func (l *SlowLog) Add(c SlowCommand, most int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c.ID = l.nextID
	l.nextID++
	l.entries = append(l.entries, c)
	if over := int64(len(l.entries)) - max(most, 0); over > 0 {
		clear(l.entries[:over])
		l.entries = l.entries[over:]
	}
}

// Newest returns up to n entries, the newest first.
func (l *SlowLog) Newest(n int64) []SlowCommand {
	l.mu.Lock()
	defer l.mu.Unlock()
	from := max(0, int64(len(l.entries))-n)
	list := slices.Clone(l.entries[from:])
	slices.Reverse(list)
	return list
}

// Len returns the number of entries.
func (l *SlowLog) Len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.entries)
}

// Reset forgets all entries.
func (l *SlowLog) Reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = nil
}

// SlowArgs returns what an entry keeps of a command's arguments. More is the number of
// other commands that went through the log with it.
func SlowArgs(args [][]byte, more int) []string {
	kept := make([]string, 0, min(len(args), maxSlowArgs)+1)
	for i, arg := range args {
		if i == maxSlowArgs-1 && len(args) > maxSlowArgs {
			kept = append(kept, "... ("+strconv.Itoa(len(args)-i)+" more arguments)")
			break
		}
		if over := len(arg) - maxSlowBytes; over > 0 {
			kept = append(kept, string(arg[:maxSlowBytes])+"... ("+strconv.Itoa(over)+" more bytes)")
		} else {
			kept = append(kept, string(arg))
		}
	}
	if more > 0 {
		kept = append(kept, "... ("+strconv.Itoa(more)+" more commands)")
	}
	return kept
}
