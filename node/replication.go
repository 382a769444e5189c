package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/internal/replica"
	"github.com/trivetdb/trivet/node/internal/replication"
	"github.com/trivetdb/trivet/node/server"
	"github.com/trivetdb/trivet/node/textfile"
)

// Primary says how a node logs in to the primary that its cluster follows. Its files are read for each
// connection.
type Primary struct {
	User         string
	PasswordFile string
	Users        string      // "yes" has the link of --standby-of take its users
	TLS          string      // "yes" or "no"
	Certificate  Certificate // each part may be missing
}

// credentials returns those of a link. What an operator has given with it takes precedence.
func (p *Primary) credentials(l fsm.Link) (c replication.Credentials, err error) {
	c.User, c.Password = l.User, l.Password
	if l.Password == "" && p.PasswordFile != "" {
		passwords, err := textfile.Passwords(p.PasswordFile)
		if err == nil && len(passwords) == 0 {
			err = errors.New("the file has no password")
		}
		if err != nil {
			return c, fmt.Errorf("primary-password-file: %w", err)
		}
		c.User, c.Password = cmp.Or(l.User, p.User), passwords[0]
	}
	if l.TLS || p.TLS == "yes" {
		c.TLS, err = p.tlsConfig()
	}
	return c, err
}

func (p *Primary) tlsConfig() (*tls.Config, error) {
	config, files := &tls.Config{MinVersion: tls.VersionTLS12}, p.Certificate
	if files.CA != "" {
		pem, err := textfile.Read(files.CA)
		if config.RootCAs = x509.NewCertPool(); err == nil && !config.RootCAs.AppendCertsFromPEM(pem) {
			err = errors.New("the file has no certificate in PEM")
		}
		if err != nil {
			return nil, fmt.Errorf("primary-ca-cert-file: %w", err)
		}
	}
	if files.Cert == "" && files.Key == "" {
		return config, nil
	}
	cert, err := textfile.Read(files.Cert)
	key, keyErr := textfile.Read(files.Key)
	if err = cmp.Or(err, keyErr); err == nil {
		config.Certificates = make([]tls.Certificate, 1)
		config.Certificates[0], err = tls.X509KeyPair(cert, key)
	}
	if err != nil {
		return nil, fmt.Errorf("primary-cert-file and primary-key-file: %w", err)
	}
	return config, nil
}

// external wires replication from and to servers outside the cluster. It exists before the replica, whose
// entries fill the backlog from the start.
type external struct {
	backlog *replication.Backlog
	changed chan struct{} // the link's session

	replica  *replica.Replica
	feeder   *replication.Feeder
	follower *replication.Follower
	standby  standbyFlag
	policy   importPolicy
	keys     linkKeys
}

func newExternal(c *Config) *external {
	return &external{backlog: replication.NewBacklog(c.dataMemory()), changed: make(chan struct{}, 1)}
}

func (e *external) open(c *Config, b *backups) {
	node := replication.Node{
		Replica: b.replica, Log: c.Log, Level: b.replica.Level, Cluster: func() string { return b.dir.Identity().Cluster },
		Disk: replication.Disk{Scratch: b.scratch, Free: func() int64 {
			if b.disk.Full() {
				return 0
			}
			return b.disk.Free()
		}},
	}
	e.replica, e.policy = b.replica, importPolicy{b.replica, c}
	e.keys = linkKeys{files: c.Host.FS, dir: c.DataDir, replica: b.replica, log: c.Log}
	e.standby.policy = e.policy
	if c.Primary.Users == "yes" {
		e.standby.users = acl.ImportAll
	}
	e.standby.primary, e.standby.replica, e.standby.log = c.StandbyOf, b.replica, c.Log
	e.feeder = replication.NewFeeder(replication.FeederConfig{Node: node, Backlog: e.backlog, Freeze: b.freeze, Views: b.views})
	e.follower = replication.NewFollower(replication.FollowerConfig{
		Node: node, Changed: e.changed,
		Credentials: func(l fsm.Link) (_ replication.Credentials, err error) {
			l.Password, err = e.keys.open(l.Password)
			if err != nil {
				return replication.Credentials{}, err
			}
			return c.Primary.credentials(l)
		},
		Keys: func() int { return b.replica.KeyCount() },
		Restore: func(ctx context.Context, f io.ReadSeeker, how string) error {
			_, err := b.install(ctx, f, func(data fsm.Access) (string, error) { return how, e.policy.checkSync(data) })
			return err
		},
	})
}

// prepare returns a link that an operator has asked for as the log is to record it.
func (e *external) prepare(ctx context.Context, l fsm.Link) (_ fsm.Link, err error) {
	l.Users, err = e.policy.link(l.Users)
	if err == nil && l.Password != "" && fsm.FeatureOwnUsers.On(e.replica.Level()) { // below that, a leader may be too old to decrypt it
		l.Password, err = e.keys.seal(ctx, l.Password)
	}
	return l, err
}

// Feed implements server.Feeder.
func (e *external) Feed(ctx context.Context, conn net.Conn, r server.SyncRequest) error {
	return e.feeder.Feed(ctx, conn, r)
}

func (e *external) probe(ctx context.Context, l fsm.Link) (string, error) {
	return e.follower.Probe(ctx, l)
}

// status describes both directions. The link is nil if the cluster follows no primary.
func (e *external) status() (link *server.LinkStatus, feed server.FeedStatus) {
	sum := e.replica.Summary()
	feed = e.feeder.Status(sum.Feed)
	if sum.Settings.Int(fsm.Archived, 0) > 0 {
		feed.ArchiveAge = new(max(e.replica.Now()/1000-sum.Settings.Int(fsm.Archived, 0), 0))
		feed.ArchiveGap = sum.Settings.Int(fsm.ArchiveGap, 0)
	}
	if l := sum.Link; e.standby.pending() && e.replica.Current() {
		link = &server.LinkStatus{Primary: e.standby.primary, State: server.LinkConnecting, LagMillis: -1}
	} else if l.Addr == "" {
		if feed.PreviousID == "" {
			feed.PreviousID, feed.PreviousOffset = l.Source.ID, l.Source.Offset
		}
	} else {
		link = &server.LinkStatus{
			Primary: l.Addr, Standby: l.Standby, State: l.State, Detail: l.Detail, ID: l.ID, Offset: l.Offset, LagMillis: -1,
			Cluster: l.Source.Cluster, Incomplete: l.Loading, MayReplace: l.MayReplace,
		}
		if l.AsOf > 0 {
			link.LagMillis = max(e.replica.Now()-l.AsOf, 0)
		}
	}
	return link, feed
}

var (
	linkUpDesc    = prometheus.NewDesc("trivet_link_up", "1 if the cluster applies its primary's writes. Absent unless it follows one.", nil, nil)
	linkStopDesc  = prometheus.NewDesc("trivet_link_stopped", "1 if the link has stopped, and waits for an operator. Absent unless the cluster follows a primary.", nil, nil)
	linkLagDesc   = prometheus.NewDesc("trivet_link_lag_seconds", "Age of the oldest write of the primary that the cluster may lack. Absent before the first full sync.", nil, nil)
	replicasDesc  = prometheus.NewDesc("trivet_external_replicas", "Redis replicas and standbys that follow this node.", nil, nil)
	feedLagDesc   = prometheus.NewDesc("trivet_external_replica_lag_bytes", "Bytes that the slowest external replica of this node has not acknowledged.", nil, nil)
	fullSyncsDesc = prometheus.NewDesc("trivet_external_full_syncs_total", "Full syncs that this node has sent to external replicas.", nil, nil)
	archiveDesc   = prometheus.NewDesc("trivet_archive_age_seconds", "Age of the newest moment that the archive can restore. Absent without an archive.", nil, nil)
	gapDesc       = prometheus.NewDesc("trivet_archive_gap_timestamp_seconds", "When the archiver last found a gap. Absent if it never has.", nil, nil)

	externalDescs = []*prometheus.Desc{archiveDesc, gapDesc, linkUpDesc, linkStopDesc, linkLagDesc, replicasDesc, feedLagDesc, fullSyncsDesc}
)

// collect reads the metrics of externalDescs.
func (e *external) collect(out samples) {
	link, feed := e.status()
	if link != nil {
		out.gauge(linkUpDesc, truth(link.State == fsm.LinkUp))
		out.gauge(linkStopDesc, truth(link.State == fsm.LinkStopped))
		if link.LagMillis >= 0 {
			out.gauge(linkLagDesc, float64(link.LagMillis)/1000)
		}
	}
	if feed.ArchiveAge != nil {
		out.gauge(archiveDesc, float64(*feed.ArchiveAge))
	}
	if feed.ArchiveGap > 0 {
		out.gauge(gapDesc, float64(feed.ArchiveGap))
	}
	var lag int64
	for _, r := range feed.Replicas {
		lag = max(lag, r.LagBytes)
	}
	out.gauge(replicasDesc, float64(len(feed.Replicas)))
	out.gauge(feedLagDesc, float64(lag))
	out <- prometheus.MustNewConstMetric(fullSyncsDesc, prometheus.CounterValue, float64(feed.FullSyncs))
}
