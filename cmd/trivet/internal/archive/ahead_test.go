package archive

import (
	"slices"
	"strings"
	"testing"
)

// The cluster's time was a day ahead in one stream, and is right in the next.
func TestTimeWasAhead(t *testing.T) {
	const now, day = 1_700_000_000, 24 * 60 * 60
	wrong := file{base: true, time: now + day, cluster: "c", stream: strings.Repeat("a", 40)}
	part := file{time: now + day + 10, cluster: "c", stream: wrong.stream, to: 100}
	foreign := file{base: true, time: now + day, cluster: "d", stream: strings.Repeat("d", 40)}
	right := file{base: true, time: now, cluster: "c", stream: strings.Repeat("b", 40)}
	dir := t.TempDir()
	before := open(t, dir, map[file][]byte{wrong: nil, part: nil, foreign: nil})
	if err := before.correct(t.Context(), right); err != nil {
		t.Fatal(err)
	}
	if err := before.dir.Remove(t.Context(), foreign.name()); err != nil {
		t.Fatal(err)
	}
	a := open(t, dir, map[file][]byte{right: nil})
	if got := a.basesFor(Moment{}); !slices.Equal(got, []file{right}) {
		t.Errorf("the latest moment comes from %+v", got)
	}
	if got := a.basesFor(Moment{second: part.time}); got != nil {
		t.Errorf("tomorrow comes from %+v", got)
	}
	if got := a.basesFor(Moment{event: &Event{Stream: wrong.stream, Offset: 50}}); len(got) != 1 || got[0].name() != wrong.name() {
		t.Errorf("an event of the wrong time comes from %+v", got)
	}
	expired := a.expired("c", now)
	if !slices.Equal(expired, []string{wrong.name(), part.name()}) || a.waste != nil {
		t.Fatalf("expired: %q, waste: %q", expired, a.waste)
	}
	for _, name := range expired {
		if err := a.dir.Remove(t.Context(), name); err != nil {
			t.Fatal(err)
		}
	}
	if waste := open(t, dir, nil).waste; !slices.Equal(waste, []string{correction{wrong.stream, now - 2}.name()}) {
		t.Errorf("waste: %q", waste)
	}
}
