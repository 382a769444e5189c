package move

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/change"
	"github.com/trivetdb/trivet/cmd/trivet/internal/ingest"
)

// An Import copies a file, a server or all shards of a Redis Cluster once.
type Import struct {
	Source   ingest.Source                 // a file, or what Look makes of Origin; the caller closes it
	Origin   *ingest.Origin                // nil for a file
	Again    func() (ingest.Source, error) // opens the file once more; nil for a pipe or a server
	Replace  bool
	Preview  bool // read the source, to tell which keys clash or cannot be held
	Progress *ingest.Progress
	Out      io.Writer // gets the report

	cluster *Side
	plan    plan
}

// importTime is how long a node may take to answer a pipeline. A large value has to reach the disks first.
const importTime = time.Minute

// Look returns the plan.
func (m *Import) Look(ctx context.Context, cluster *Side) (*change.Plan, error) {
	m.cluster = cluster
	if err := checkCluster(m.cluster.facts); err != nil {
		return nil, err
	}
	p := &m.plan
	if m.Origin != nil {
		origins, err := m.origins(ctx)
		if err != nil {
			return nil, err
		}
		m.Source = ingest.Chain(origins, m.Progress)
	}
	if m.cluster.follows {
		return nil, fmt.Errorf("%v follows %s, and is read-only: import there, or first run trivet promote", m.cluster, m.cluster.primary)
	}
	p.found(m.cluster.facts)
	if m.Again != nil {
		if err := m.checkFile(ctx); err != nil {
			return nil, err
		}
	}
	m.Source = fittingSource{m.Source, m.cluster, map[int]bool{}}
	if m.Preview {
		return &p.Plan, m.preview(ctx)
	}
	p.Act = m.copy
	return &p.Plan, nil
}

// checkFile reads a file to its checksum, so that the cluster has its databases, and damaged values overwrite no good ones.
func (m *Import) checkFile(ctx context.Context) error {
	file, err := m.Again()
	if err != nil {
		return err
	}
	defer file.Close()
	used, err := databasesIn(ctx, file)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != io.EOF && m.Replace && !m.Preview && m.cluster.keys != 0:
		return fmt.Errorf("%w\nTo save what can be read, import the file without --replace, or into an empty cluster", err)
	}
	return m.cluster.checkDatabases(ctx, used) // the import meets any other error again
}

// origins returns the servers to read.
func (m *Import) origins(ctx context.Context) (all []*ingest.Origin, _ error) {
	o := m.Origin.Options()
	server, err := connect(ctx, admin.Dialer{User: o.Username, Password: o.Password, TLS: o.TLSConfig}, o.Addr)
	if err != nil {
		return nil, explainOther(o.Addr, err)
	}
	m.cluster.peers = append(m.cluster.peers, server)
	if err := checkOther(m.cluster.facts, server.facts); err != nil {
		return nil, err
	}
	if server.follows && !server.trivet && server.state != "" && !server.up() && !server.shard {
		m.plan.warn("%v is a replica whose link is down, so it may lack writes of its primary, %s.", server, server.primary)
	}
	if err := m.cluster.checkDatabases(ctx, slices.DeleteFunc(server.used(), m.Origin.Skips)); err != nil {
		return nil, err
	}
	if server.trivet {
		m.weighJobs(ctx, server)
	}
	shards, err := server.shards(ctx)
	if len(shards) > 1 {
		m.plan.warn("%v is a node of a Redis Cluster: copying all %d shards, one after the other.", server, len(shards))
	}
	for _, shard := range shards {
		m.plan.found(shard.facts)
		// Scripts that import each primary in turn find the others done.
		if len(shards) > 1 && !m.Replace && shard.keys > 0 && m.cluster.keys >= shard.keys && contains(ctx, m.cluster, shard) {
			m.plan.warn("The cluster already has all keys of %v, with equal values.", shard)
			continue
		}
		all = append(all, m.Origin.At(shard.addr))
	}
	return all, err
}

// weighJobs makes the import of another cluster fail, like one of a key, if that has jobs which are in no key.
func (m *Import) weighJobs(ctx context.Context, source *Side) {
	has, _ := source.contents(ctx) // the import meets the same error
	if has.jobs == 0 {
		return
	}
	err := fmt.Errorf("%v has %s, which an import does not copy: use trivet backup and restore, or import --follow", source, count(has.jobs, "leased or delayed job"))
	if m.plan.check("", func(context.Context) error { return err }); m.Preview {
		m.plan.object(err)
	}
}

// copy prints the report in any case.
func (m *Import) copy(ctx context.Context) error {
	to := ingest.Target{Addr: m.cluster.addr, Replace: m.Replace, Client: func(addr string, db int) *redis.Client {
		opt := m.cluster.dialer.Options(addr)
		opt.DB, opt.ReadTimeout, opt.WriteTimeout = db, importTime, importTime
		return redis.NewClient(opt)
	}}
	report, err := ingest.Run(ctx, m.Source, to, m.Progress)
	m.Progress.Finish()
	report.Print(m.Out)
	switch {
	case err != nil && len(report.Keys)+report.Libraries+report.Failures() == 0 && !errors.Is(err, ingest.ErrFile):
		if ctx.Err() != nil {
			return errors.New("stopped; nothing was written yet")
		}
		return err
	case err != nil && ctx.Err() != nil:
		return errors.New("stopped after writing the keys listed above; to continue, import again with --replace")
	case errors.Is(err, ingest.ErrFile):
		return fmt.Errorf("not all of the file was imported: %w", err)
	case err != nil:
		return fmt.Errorf("the import stopped before everything was written; import again with --replace: %w", err)
	case report.Failures() > 0:
		return fmt.Errorf("%d failed; see above", report.Failures())
	}
	return nil
}

func (m *Import) preview(ctx context.Context) error {
	v, err := ingest.Preview(ctx, m.Source, m.cluster.open)
	if err != nil {
		return err
	}
	p := &m.plan
	p.Steps = append(p.Steps, fmt.Sprintf("%v: write %s and %s", m.cluster, count(v.Keys, "key"), countLibraries(v.Libraries)))
	if n := v.Existing.Count; n > 0 && m.Replace {
		p.Losses = append(p.Losses, fmt.Sprintf("%v: the present values of %s: %v", m.cluster, count(n, "key"), &v.Existing))
	} else if n > 0 {
		p.object(fmt.Errorf("the import would fail for %s that the cluster has: %v. --replace overwrites them", count(n, "key"), &v.Existing))
	}
	if n := v.Unfit.Count; n > 0 {
		p.object(fmt.Errorf("the import would fail for %s that trivet cannot hold in full: %v", count(n, "key"), &v.Unfit))
	}
	return nil
}

func countLibraries(n int) string {
	if n == 1 {
		return "1 function library"
	}
	return fmt.Sprint(n, " function libraries")
}
