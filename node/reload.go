package node

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/trivetdb/trivet/node/internal/peerauth"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/server"
	"github.com/trivetdb/trivet/node/textfile"
	"github.com/trivetdb/trivet/transport"
)

// reloadPeriod is how often files are read. They are compared by content, since Kubernetes swaps a
// symbolic link.
const reloadPeriod = time.Second

// A reloader applies changes of the files that the configuration names.
type reloader struct {
	cfg     *Config
	tasks   *task.Group
	metrics *metrics
	front   *server.Server
	gossip  *peerauth.Gossip
	users   *userSync
	monitor *passwordMonitor
}

func (r *reloader) start() {
	c := r.cfg
	if c.files.clients != nil {
		r.watchCertificate("client", "tls", c.files.clients)
	}
	if c.files.peers != nil {
		r.watchCertificate("peer", "peer-tls", c.files.peers)
	}
	if c.PeerSecretFile != "" {
		r.watchSecrets()
	}
	if len(c.PasswordFiles) > 0 {
		r.watchPasswords()
	}
	if c.GossipKeyFile != "" {
		r.watchKeys()
	}
	if c.UsersFile != "" {
		r.watch("users", r.users.reload)
	}
	if c.hasPassword() {
		r.tasks.Every(reloadPeriod, func(context.Context) {
			if users := r.front.Users(); users != nil {
				r.monitor.check(users)
			}
		})
	}
}

// watch calls reload regularly, and reports its errors in the log and as a metric. An error counts
// the second time, since several files that are being replaced may not fit together for a moment.
func (r *reloader) watch(file string, reload func(context.Context) error) {
	faulty := r.metrics.faulty.WithLabelValues(file)
	before, logged := "", ""
	r.tasks.Every(reloadPeriod, func(ctx context.Context) {
		text := ""
		if err := reload(ctx); err != nil {
			text = err.Error()
		}
		lasts := text == before
		before = text
		if !lasts || text == logged {
			return
		}
		logged = text
		if text == "" {
			faulty.Set(0)
			r.cfg.Log.Info("the files that failed to load are valid again", "file", file)
			return
		}
		faulty.Set(1)
		r.cfg.Log.Error("cannot reload files; still using their previous versions", "file", file, "err", text)
	})
}

// unlessTruncated returns a reload function that first checks that none of the files is cut off.
func unlessTruncated(files []string, reload func() error) func(context.Context) error {
	last := map[string]string{}
	check := func() error {
		for _, name := range files {
			text, _ := textfile.Read(name) // reload reports the error
			if err := textfile.CheckComplete(name, last[name], string(text)); err != nil {
				return err
			}
			if len(text) > 0 {
				last[name] = string(text)
			}
		}
		return nil
	}
	_ = check() // there is nothing to compare with yet
	return func(context.Context) error {
		if err := check(); err != nil {
			return err
		}
		return reload()
	}
}

// watchCertificate keeps the metric of a certificate's expiry up to date. New connections read a
// changed certificate by themselves.
func (r *reloader) watchCertificate(label, file string, c *transport.Certificates) {
	r.metrics.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name:        "trivet_tls_certificate_expiry_timestamp_seconds",
		Help:        "Expiry time of the client-facing and peer certificates in use.",
		ConstLabels: prometheus.Labels{"certificate": label},
	}, func() float64 { return float64(c.Leaf().NotAfter.Unix()) }))
	last := c.Leaf()
	r.watch(file, func(context.Context) error {
		err := c.Err()
		if now := c.Leaf(); !now.Equal(last) {
			last = now
			r.cfg.Log.Info("a new certificate is in use", "certificate", label, "expires", now.NotAfter)
		}
		return err
	})
}

func (r *reloader) watchKeys() {
	last := r.cfg.files.gossip
	r.watch("gossip-key", unlessTruncated([]string{r.cfg.GossipKeyFile}, func() error {
		keys, err := readKeys(r.cfg.GossipKeyFile)
		if err != nil || slices.EqualFunc(keys, last, bytes.Equal) {
			return err
		}
		if err := r.gossip.SetKeys(keys); err != nil {
			return err
		}
		last = keys
		r.cfg.Log.Info("reloaded the gossip keys", "keys", len(keys))
		return nil
	}))
}

func (r *reloader) watchSecrets() {
	last := r.cfg.files.said
	r.watch("peer-secret", unlessTruncated([]string{r.cfg.PeerSecretFile}, func() error {
		secrets, err := readSecrets(r.cfg)
		if err != nil || slices.Equal(secrets, last) {
			return err
		}
		r.cfg.files.secrets.Set(slices.Concat(secrets, r.cfg.files.derived))
		if r.cfg.GossipKeyFile == "" {
			if err := r.gossip.SetKeys(peerauth.GossipKeys(secrets)); err != nil {
				return err
			}
		}
		last = secrets
		r.cfg.Log.Info("reloaded the peer secrets", "secrets", len(secrets))
		return nil
	}))
}

func (r *reloader) watchPasswords() {
	r.watch("password", unlessTruncated(r.cfg.PasswordFiles, func() error {
		now, err := readPasswords(r.cfg.PasswordFiles)
		if err != nil || slices.Equal(now.accepted(), r.monitor.configured.Load().accepted()) {
			return err
		}
		r.front.SetPasswords(now.accepted())
		r.users.setPasswords(now)
		r.monitor.configured.Store(&now)
		r.cfg.Log.Info("reloaded the client passwords", "passwords", len(now.clean))
		now.warnOfSpaces(r.cfg.Log)
		return nil
	}))
}
