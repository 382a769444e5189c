package store

import "github.com/trivetdb/trivet/node/internal/vfs"

const recoveredName = "recovered"

// Recovered returns the token of the last recovery, "" where there was none.
func (d *Dir) Recovered() (token string, err error) {
	b, err := d.readFile(recoveredName)
	return string(b), err
}

// SetRecovered records durably that the recovery with this token is done.
func (d *Dir) SetRecovered(token string) error {
	return vfs.Replace(d.files, d.at.join(recoveredName), []byte(token))
}

// Recluster durably gives the directory to another cluster, so that nodes of the old one
// cannot connect. It is for a recovery only.
func (d *Dir) Recluster(cluster string) error {
	d.changing.Lock()
	defer d.changing.Unlock()
	next := d.Identity()
	next.Cluster, next.Coordinator = cluster, ""
	return d.setIdentity(next)
}
