package health

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/task"
)

const (
	// absentAfter is how long a member must have failed to answer before that is logged.
	absentAfter = 2 * time.Second
	// remindEvery is how often an absence, or a repeated complaint, is logged again.
	remindEvery = time.Minute
	// returnGrace is how long after a member's return complaints about it are still expected.
	returnGrace = 5 * time.Second
)

// Attendance logs which members do not answer: one line, a reminder each minute, and one line on
// their return. It also quiets the libraries that would complain of the same; see Quiet. Its methods
// may be called concurrently.
type Attendance struct {
	log *slog.Logger

	mu         sync.Mutex // guards what follows
	absences   map[string]*absence
	complaints map[string]*complaint
}

// An absence is that of one member.
type absence struct {
	member   peer.Member
	since    time.Time
	logged   time.Time // zero for not yet
	returned time.Time // zero while it lasts
}

// A Roster is how Attendance asks the members; see peer.Directory.
type Roster interface {
	Peek(context.Context, peer.Member) (peer.Status, error)
	Last(id string) (peer.Status, time.Time)
}

// NewAttendance returns an Attendance that knows of no member until Start.
func NewAttendance(log *slog.Logger) *Attendance {
	return &Attendance{log: log, absences: map[string]*absence{}, complaints: map[string]*complaint{}}
}

// Start begins to ask the members other than self.
func (a *Attendance) Start(tasks *task.Group, self string, members func() []peer.Member, roster Roster) {
	tasks.Every(checkPeriod, func(ctx context.Context) {
		began, listed := time.Now(), members()
		var mu sync.Mutex
		failures := map[string]error{}
		peer.ForOthers(self, listed, func(m peer.Member) {
			if _, at := roster.Last(m.ID); began.Sub(at) < checkPeriod && !a.hasComplaints() { // a leader asks anyway
				return
			}
			if _, err := roster.Peek(ctx, m); err != nil {
				mu.Lock()
				defer mu.Unlock()
				failures[m.ID] = err
			}
		})
		if ctx.Err() == nil {
			a.update(listed, failures)
			a.releaseComplaints(began)
		}
	})
}

// update takes the outcome of asking all members.
func (a *Attendance) update(members []peer.Member, failures map[string]error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	voters, present := peer.CountVoters(members, func(m peer.Member) bool { return failures[m.ID] == nil })
	for _, m := range members {
		err, absent := failures[m.ID], a.absences[m.ID]
		if err == nil {
			continue
		}
		if absent == nil || !absent.returned.IsZero() {
			absent = &absence{since: now}
			a.absences[m.ID] = absent
		}
		absent.member = m
		if now.Sub(absent.since) < absentAfter || now.Sub(absent.logged) < remindEvery {
			continue
		}
		absent.logged = now
		level := slog.LevelWarn
		if present <= voters/2 {
			level = slog.LevelError
		}
		if errors.Is(err, peer.ErrWrongNode) {
			err = fmt.Errorf("%w, as after a start with an empty data directory", err)
		}
		a.log.Log(context.Background(), level, "a member does not answer", "peer", m.Name, "addr", m.Addr,
			"for", now.Sub(absent.since).Round(time.Second), "voters", fmt.Sprintf("%d/%d", present, voters), "quorum", present > voters/2, "err", err)
	}
	a.endAbsences(members, failures)
}

// endAbsences notes who is back or no longer a member. The caller holds mu.
func (a *Attendance) endAbsences(members []peer.Member, failures map[string]error) {
	for _, id := range slices.Sorted(maps.Keys(a.absences)) {
		switch absent := a.absences[id]; {
		case failures[id] != nil:
		case absent.returned.IsZero():
			absent.returned = time.Now()
			message := "a member answers again"
			if !slices.ContainsFunc(members, func(m peer.Member) bool { return m.ID == id }) {
				message = "a member that did not answer has been removed or replaced"
			}
			if !absent.logged.IsZero() {
				a.log.Info(message, "peer", absent.member.Name, "after", time.Since(absent.since).Round(time.Second))
			}
		case time.Since(absent.returned) > returnGrace:
			delete(a.absences, id)
		}
	}
}
