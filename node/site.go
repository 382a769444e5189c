package node

import (
	"context"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/trivetdb/trivet/node/internal/console"
	"github.com/trivetdb/trivet/node/internal/web"
	"github.com/trivetdb/trivet/node/server"
)

// A site is what the node serves over HTTP: probes, metrics, the console and profiles. It is up
// before the log is checked and the snapshot loaded, so that a slow start is not taken for a dead
// node.
type site struct {
	cfg     *Config
	web     *web.Server
	scrapes *scrapes
	node    atomic.Pointer[attached] // nil until Open is done
}

type attached struct {
	status *reporter
	front  *server.Server
}

// openSite begins to serve, until the lifecycle unwinds.
func openSite(c *Config, l listeners, registry *prometheus.Registry, life *lifecycle) *site {
	s := &site{cfg: c, scrapes: newScrapes(c, registry)}
	pages := console.New(console.Options{Name: c.Name, TLS: c.files.clients != nil, Log: c.Log, Connect: s.connect, Refusals: s.refusals})
	s.web = web.New(web.Options{
		Home: pages.Page(), More: pages.Register,
		Ready: s.conditions, Status: s.status, Look: s.look, Profile: s.mayProfile, Gatherer: registry, Scrape: s.scrape, Log: c.Log, Hosts: s.hosts(),
	})
	serve := func(name string, w *web.Server, l net.Listener, stop func()) {
		var serving sync.WaitGroup
		serving.Go(func() { life.listenerEnded(name, w.Serve(l)) })
		life.onClose(func() {
			stop()
			serving.Wait()
		})
	}
	serve("http", s.web, l.http, s.close)
	if l.profiles != nil {
		profiles := web.NewProfiles(web.Options{Log: c.Log, Hosts: s.hosts()})
		serve("pprof", profiles, l.profiles, func() {
			ctx, cancel := context.WithCancel(context.Background())
			cancel() // nobody waits for a profile
			profiles.Shutdown(ctx)
		})
	}
	return s
}

// attach gives the site the running node.
func (s *site) attach(status *reporter, front *server.Server) { s.node.Store(&attached{status, front}) }

// close stops answering. It may be called twice.
func (s *site) close() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	s.web.Shutdown(ctx)
}

// hosts are the names that HTTP requests may call this node by.
func (s *site) hosts() []string {
	own, _ := os.Hostname()
	announced, _, _ := net.SplitHostPort(s.cfg.Announce)
	announcedTLS, _, _ := net.SplitHostPort(s.cfg.AnnounceTLS)
	hosts := slices.Concat(s.cfg.HTTPHosts, []string{own, s.cfg.Name, s.cfg.Advertise, announced, announcedTLS})
	return slices.DeleteFunc(hosts, func(host string) bool { return host == "" })
}

// conditions are what /readyz asks for.
func (s *site) conditions() []web.Condition {
	if n := s.node.Load(); n != nil {
		return n.status.conditions()
	}
	return []web.Condition{{Name: "running", Detail: "the node is starting: checking its log and loading its data"}}
}

func (s *site) ready() bool {
	return !slices.ContainsFunc(s.conditions(), func(c web.Condition) bool { return !c.OK })
}

// status answers /status. Until the node is open that is only its name.
func (s *site) status(ctx context.Context) any {
	if n := s.node.Load(); n != nil {
		return n.status.report(ctx)
	}
	return server.ClusterStatus{Node: server.Status{Member: server.Member{Name: s.cfg.Name, Version: s.cfg.Version}}}
}

// look reports whether somebody may see the status.
func (s *site) look(from net.Addr, user, password string, given bool) web.Access {
	if n := s.node.Load(); n != nil {
		return n.front.Look(from, user, password, given)
	}
	return web.Granted
}

// scrape returns the metrics that somebody may see.
func (s *site) scrape(from net.Addr, user, password string, given bool) (prometheus.Gatherer, web.Access) {
	return s.scrapes.view(s.node.Load(), from, user, password, given)
}

// mayProfile reports whether somebody may take profiles. Nobody may before the users are loaded.
func (s *site) mayProfile(from net.Addr, user, password string, given bool) web.Access {
	if n := s.node.Load(); n != nil {
		return n.front.MayProfile(from, user, password, given)
	}
	return web.Unknown
}

// connect gives the console a connection to the node's own server, or nil.
func (s *site) connect(v server.Visitor) net.Conn {
	if n := s.node.Load(); n != nil {
		return n.front.Connect(v)
	}
	return nil
}

func (s *site) refusals(user string, commands [][]string) []string {
	return s.node.Load().front.Refusals(user, commands) // the console asks only after connect has worked
}
