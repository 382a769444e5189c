package fsm

import (
	"errors"
	"io"
	"strings"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/link"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
)

// Archived is the setting with the newest moment that the cluster's archive can restore, in Unix seconds.
const Archived = settings.Archived

// ArchiveGap is the setting with the time when the archiver last found a gap, in Unix seconds.
const ArchiveGap = settings.ArchiveGap

// A BlockReader describes the blocks of a trivet's replication stream.
type BlockReader = link.BlockReader

// TimeOf reads the start of an encoded state, and returns its time in milliseconds since 1970.
func TimeOf(r io.Reader) (int64, error) {
	d := value.NewDecoder(r, ErrDamaged)
	if err := decodeHeader(d); err != nil {
		return 0, err
	}
	d.Fixed64()
	now := int64(d.Fixed64())
	return now, d.Err
}

// A Player applies a replication stream to a state outside a cluster, as a standby without limits would.
type Player struct {
	state    *State
	settings *Settings // with the limits of the cluster
}

// NewPlayer takes a decoded backup.
func NewPlayer(s *State) *Player {
	was := s.store.Replicated
	unlimited := settings.With(settings.None, [][]byte{[]byte("work-memory"), []byte(num.Format(settings.MaxWorkLimit))})
	unlimited = settings.KeepLayouts(was.Settings, unlimited)
	s.store.Replicated = exec.Replicated{
		Now: was.Now, Level: was.Level, Functions: was.Functions, Users: was.Users, Settings: settings.ForStandby(unlimited, was.Settings),
		Link: Link{Addr: link.Archive, Session: 1, Standby: true, Users: acl.ImportAll, Position: Position{ID: "archive"}},
	}
	clear(s.store.Origins)
	return &Player{s, was.Settings}
}

// Play applies whole blocks, and returns how many of their bytes it has taken.
func (p *Player) Play(blocks []byte) (int, error) {
	s, g := p.state, Group{WorkLimit: settings.MaxWorkLimit}
	g.Add(Lookup("LINK|APPLY"), [][]byte{nil, []byte("1"), []byte(num.Format(s.store.Link.Offset)), []byte("0"), blocks}, nil)
	batch := Batch{Origin: Origin{ID: 1, Life: 1}, Seq: s.LastBatch(1) + 1, Body: g.Append(nil, 0)}
	results, err := s.Apply(s.Index()+1, Entry{Time: s.store.Link.AsOf, Batches: []Batch{batch}})
	if err != nil {
		return 0, err
	}
	s.store.Messages, s.store.Actions, s.store.Deleted = nil, nil, nil
	v := results[0].Replies[0]
	if v.IsError() {
		return 0, errors.New(strings.TrimPrefix(v.Str, "ERR "))
	}
	return int(v.Int), nil
}

// Advance moves the state's time to the stream's last mark, or to a later time.
func (p *Player) Advance(now int64) {
	s := p.state
	s.window.end(s)
	s.store.Now = max(s.store.Now, s.store.Link.AsOf, now)
}

// Freeze returns a view for a backup.
func (p *Player) Freeze() *Frozen {
	f := p.state.Freeze()
	f.fields.Settings = settings.ForStandby(p.settings, f.fields.Settings)
	f.Detach()
	return f
}
