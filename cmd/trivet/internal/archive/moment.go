package archive

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
)

// A Moment is the start of a second, or just before or after an event. The zero value is the newest that an archive has.
type Moment struct {
	second int64
	cut    bool // a fraction of that second was given
	event  *Event
	after  bool // the event, whose Offset is then inside it
}

// String has the zone, and may have users' text.
func (m Moment) String() string {
	switch {
	case m.after:
		return fmt.Sprintf("%s, just after the %s", Zoned(m.event.Time), m.event.Text)
	case m.event != nil:
		return fmt.Sprintf("%s, just before the %s", Zoned(m.event.Time), m.event.Text)
	case m.cut:
		return Zoned(time.Unix(m.second, 0)) + ", since an archive has only whole seconds (before:EVENT is exact)"
	case m.second != 0:
		return Zoned(time.Unix(m.second, 0))
	}
	return "the newest moment"
}

// Misses reports whether the moment is a time before an event, or another event that closely follows it.
func (m Moment) Misses(e Event) bool {
	if chosen := m.event; chosen != nil {
		return e.Stream == chosen.Stream && e.Offset < chosen.Offset && chosen.Time.Sub(e.Time) < samePurge
	}
	return m.second != 0 && m.second <= e.Time.Unix()
}

// Zoned formats a time in the local zone, and names that.
func Zoned(t time.Time) string { return t.Local().Format(time.RFC3339 + " (MST)") }

// Moment reads a time, "10m ago", "before:" or "after:" with the ID of an event, or "latest".
func (a *Archive) Moment(ctx context.Context, text string, now time.Time) (Moment, error) {
	text = strings.ToLower(strings.TrimSpace(text))
	id, after := strings.CutPrefix(text, "after")
	if id, before := strings.CutPrefix(id, "before"); before != after {
		id = strings.TrimLeft(id, ": ")
		all, err := a.events(ctx, math.MaxInt, id)
		if i := slices.IndexFunc(all, func(e Event) bool { return e.ID == id }); i >= 0 {
			if after {
				all[i].Offset++
			}
			return Moment{event: &all[i], after: after}, nil
		}
		return Moment{}, errors.Join(fmt.Errorf(`the archive has no event %q; "trivet restore" lists them if you give it only the archive`, id), err)
	}
	if text == "latest" || text == "now" {
		return Moment{}, nil
	}
	if span, ok := strings.CutSuffix(text, "ago"); ok {
		if d, err := ParseDuration(span); err == nil {
			return Moment{second: now.Add(-d).Unix()}, nil
		}
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04Z07:00", "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05", "2006-01-02T15:04", timeLayout + "0700"} {
		if t, err := time.ParseInLocation(layout, strings.Replace(strings.ToUpper(text), " ", "T", 1), now.Location()); err == nil && t.Unix() > 0 {
			return Moment{second: t.Unix(), cut: t.Nanosecond() > 0}, nil
		}
	}
	if id, err := hex.DecodeString(text); err == nil && len(id) == eventIDLen {
		return Moment{}, usage.Errorf("moment %q: if that is an event, write before:%[1]s or after:%[1]s", text)
	}
	return Moment{}, usage.Errorf(`moment %q: use a time such as %s, "10m ago", before:EVENT, after:EVENT or latest`, text, now.Format(time.RFC3339))
}

var units = strings.NewReplacer(" ", "", "seconds", "s", "second", "s", "sec", "s", "minutes", "m", "minute", "m", "min", "m",
	"hours", "h", "hour", "h", "days", "d", "day", "d")

// ParseRetention is ParseDuration, and refuses what could be meant as months.
func ParseRetention(text string) (time.Duration, error) {
	if strings.EqualFold(strings.Trim(text, "0123456789. "), "m") {
		return 0, fmt.Errorf("%q could mean minutes or months: write it like 90min or 30d", text)
	}
	return ParseDuration(text)
}

// ParseDuration reads a positive duration, which may begin with days.
func ParseDuration(text string) (time.Duration, error) {
	plain := units.Replace(strings.ToLower(text))
	if before, rest, ok := strings.Cut(plain, "d"); ok {
		if days, err := strconv.ParseFloat(before, 64); err == nil {
			plain = fmt.Sprintf("%fh%s", 24*days, rest)
		}
	}
	d, err := time.ParseDuration(plain)
	if err != nil || d < time.Second {
		return 0, fmt.Errorf("%q: use a duration such as 90min, 12h or 7d", text)
	}
	return d, nil
}

// Await gives a running archiver the time to store a moment, or for the newest one the present. It updates the listing.
func (a *Archive) Await(ctx context.Context, m Moment, now time.Time) error {
	patience, poll := 3*saveEvery+a.Pause(), max(time.Second/2, a.Pause()/20)
	want := cmp.Or(m.second, now.Unix())
	for m.event == nil && len(a.runs) > 0 && want <= now.Unix() && time.Since(now) < patience {
		if stored := a.runs[len(a.runs)-1].last().time; stored > want || now.Sub(time.Unix(stored, 0)) > patience {
			break
		}
		sleep(ctx, poll)
		newer, err := Open(ctx, a.dir)
		if err = cmp.Or(ctx.Err(), err); err != nil {
			return err
		}
		*a = *newer
	}
	return nil
}

// basesFor returns those from which a moment can be reached, the newest first.
func (a *Archive) basesFor(m Moment) (found []file) {
	for _, b := range slices.Backward(a.bases) {
		second, offset := a.reach(b)
		var reaches bool
		switch newest := a.bases[len(a.bases)-1]; {
		case m.event != nil:
			reaches = b.stream == m.event.Stream && b.from <= m.event.Offset && m.event.Offset <= offset
		case m.second != 0:
			reaches = b.time <= m.second && m.second <= second
		default:
			reaches = b.stream == newest.stream && offset >= newest.from
		}
		if reaches {
			found = append(found, b)
		}
	}
	return found
}
