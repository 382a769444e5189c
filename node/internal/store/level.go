package store

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/trivetdb/trivet/fsm"
)

const levelKey = ownPrefix + "level"

// Level returns the level that SetLevel recorded last, and the version of the program that
// did. 0 means none.
func (d *Dir) Level() (level uint64, version string, err error) {
	value, err := d.stable.Get([]byte(levelKey))
	if errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return 0, "", nil
	}
	if err != nil {
		return 0, "", err
	}
	number, version, _ := strings.Cut(string(value), " ")
	if level, err = strconv.ParseUint(number, 10, 64); err != nil {
		return 0, "", d.at.damagedf("raft.db: value of %q: %w", levelKey, err)
	}
	return level, version, nil
}

// SetLevel records the cluster's level durably, so that a version that does not know it
// refuses the directory. A lower level than before changes nothing; it comes while the log
// is replayed.
func (d *Dir) SetLevel(level uint64) error {
	if known, _, err := d.Level(); err != nil || level <= known {
		return err
	}
	return d.stable.Set([]byte(levelKey), fmt.Appendf(nil, "%d %s", level, d.version))
}

// checkLevel refuses data of a level that the program does not know. It comes before the log
// is read, which might look damaged to this version.
func (d *Dir) checkLevel(opts Options) error {
	level, version, err := d.Level()
	if err != nil || level <= opts.NewestLevel {
		return err
	}
	return fmt.Errorf("data directory %s: its data is at cluster level %d, and this version, %s, knows levels up to %d only: "+
		"start version %s, which raised it to that level, or a newer one: %w", string(d.at), level, opts.Version, opts.NewestLevel, version, fsm.ErrNewer)
}
