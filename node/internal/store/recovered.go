package store

import (
	"slices"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/node/internal/vfs"
)

const (
	recoveredName = "recovered"         // the last token, as all versions read it
	earlierName   = "recovered-earlier" // the tokens before it, quoted, one on each line
)

// Recovered returns the token of the last recovery, "" where there was none.
func (d *Dir) Recovered() (token string, err error) {
	b, err := d.readFile(recoveredName)
	return string(b), err
}

// RecoveredWith reports whether SetRecovered was ever called with a token.
func (d *Dir) RecoveredWith(token string) (bool, error) {
	if last, err := d.Recovered(); err != nil || last == token {
		return err == nil, err
	}
	earlier, err := d.readFile(earlierName)
	return slices.Contains(strings.Split(string(earlier), "\n"), strconv.Quote(token)), err
}

// SetRecovered records durably that the recovery with this token is done.
func (d *Dir) SetRecovered(token string) error {
	last, err := d.Recovered()
	if err != nil {
		return err
	}
	if last != "" {
		earlier, err := d.readFile(earlierName)
		if err == nil {
			err = vfs.Replace(d.files, d.at.join(earlierName), append(strconv.AppendQuote(earlier, last), '\n'))
		}
		if err != nil {
			return err
		}
	}
	return vfs.Replace(d.files, d.at.join(recoveredName), []byte(token))
}

// Recluster durably gives the directory to another cluster, so that nodes of the old one
// cannot connect. It is for a recovery, and for Found.
func (d *Dir) Recluster(cluster string) error {
	d.changing.Lock()
	defer d.changing.Unlock()
	next := d.Identity()
	next.Cluster, next.Coordinator = cluster, ""
	return d.setIdentity(next)
}
