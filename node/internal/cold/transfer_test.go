package cold

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/test/random"
)

// expect returns what a follower lacks of the snapshot at index 10.
func (f *fixture) expect(m Manifest) Manifest {
	f.t.Helper()
	missing, err := f.Expect(10, m)
	f.must(err)
	return missing
}

func (f *fixture) sendTo(to *fixture, e Entry) error {
	return f.Send(e, func(offset int64, piece []byte) error { return to.Receive(e.ID, offset, piece) })
}

// TestTransfer cuts the follower's power after each segment, in the middle of the next.
func TestTransfer(t *testing.T) {
	r := random.New(t)
	leader, follower := newFixture(t, 100), newFixture(t, 0)
	leader.stubs = append(leader.stubs, leader.Put(make([]byte, 2*pieceSize)))
	m := leader.snapshot()
	for i, e := range m {
		if missing := follower.expect(m); !slices.Equal(missing, m[i:]) {
			t.Fatalf("after %d segments, %d of %d are missing", i, len(missing), len(m))
		}
		leader.must(leader.sendTo(follower, e))
		if i+1 < len(m) {
			follower.must(follower.Receive(m[i+1].ID, 0, []byte("a piece")))
		}
		follower.must(follower.open(follower.disk.LosePower(r), nil))
		follower.files()
	}
	follower.stubs = slices.Clone(leader.stubs[:100])
	follower.claim(m)
	follower.EndTransfer(10)
	if follower.files() != len(m) {
		t.Errorf("%d files for %d segments", follower.files(), len(m))
	}
	follower.check()
}

func TestReceiveRefuses(t *testing.T) {
	f, e := newFixture(t, 0), Entry{ID: 7, Size: headerSize + 5}
	sound := appendRecord(nil, e.ID, 0, []byte("a job"))
	if f.Receive(e.ID, 0, sound) == nil {
		t.Error("a segment is accepted without a transfer")
	}
	f.expect(Manifest{e})
	for name, err := range map[string]error{
		"another segment":  f.Receive(8, 0, sound),
		"a negative place": f.Receive(e.ID, -1, sound),
		"too many bytes":   f.Receive(e.ID, 1, sound),
		"no bytes":         f.Receive(e.ID, 0, nil),
		"only the end":     f.Receive(e.ID, 4, sound[4:]),
		"wrong bytes":      f.Receive(e.ID, 0, appendRecord(nil, 8, 0, []byte("a job"))),
	} {
		if err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
	f.must(f.Receive(e.ID, 0, sound))
	if missing := f.expect(Manifest{e}); missing != nil {
		t.Errorf("still missing: %v", missing)
	}
}

func TestSendFindsDamage(t *testing.T) {
	leader := newFixture(t, 10)
	e := leader.snapshot()[0]
	leader.disk.Damage(leader.path(e.ID, whole), e.Size-1, 1)
	err := leader.Send(e, func(int64, []byte) error {
		t.Error("a damaged segment is sent")
		return nil
	})
	if err == nil || len(leader.failures) != 1 {
		t.Errorf("Send returns %v, and the store reports %v", err, leader.failures)
	}
}

func TestTransferIsGivenUp(t *testing.T) {
	for name, end := range map[string]func(*fixture){
		"nobody goes on":         func(*fixture) { time.Sleep(keepTime + time.Second) },
		"the log gets there":     func(f *fixture) { f.EndTransfer(10) },
		"a snapshot without any": func(f *fixture) { f.expect(nil) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				leader, follower := newFixture(t, 100), newFixture(t, 0)
				m := leader.snapshot()
				follower.expect(m)
				leader.must(leader.sendTo(follower, m[0]))
				follower.must(follower.open(follower.disk.Crash(), nil))
				if follower.files() != 2 {
					t.Fatalf("%d files during the transfer", follower.files())
				}
				if end(follower); follower.files() > 0 {
					t.Errorf("%d files are left", follower.files())
				}
			})
		})
	}
}
