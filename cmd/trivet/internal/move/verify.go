package move

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/node/server"
)

// A Verifier compares two sides key by key. One may follow the other and take writes meanwhile.
type Verifier struct {
	A, B      *Side
	Databases []int // nil for all
	// Pause is how long the primary's writes may be paused to compare the keys that never hold still; 0 for not at all.
	Pause time.Duration
	Out   io.Writer // gets a line for each difference

	primary, replica *Side // A and B in some order
	linked           bool
	result           Result
}

// A Result counts keys and function libraries.
type Result struct{ Keys, Different, Busy int }

const (
	// rechecks is how often a key that differs is read again, before it counts as busy.
	rechecks = 5
	// maxShown is how many differences get a line.
	maxShown = 100
	// lagTime is how long the replica may take to catch up.
	lagTime = time.Minute
)

// Run compares all databases and the function libraries. One side may be a Redis Cluster.
func (v *Verifier) Run(ctx context.Context) (Result, error) {
	if err := cmp.Or(checkOther(v.B.facts, v.A.facts), checkOther(v.A.facts, v.B.facts)); err != nil {
		return v.result, err
	}
	if v.B.shard {
		return v.result, checkCluster(v.B.facts)
	}
	for _, s := range []*Side{v.A, v.B} {
		if err := s.need(ctx, mayInfo, mayScan); err != nil {
			return v.result, fmt.Errorf("%w\n%s", err, verifyRights)
		}
	}
	shards, err := v.A.shards(ctx)
	if len(shards) > 1 {
		fmt.Fprintf(v.Out, "%v is a node of a Redis Cluster: comparing all %d shards.\n", v.A, len(shards))
	}
	for i := 0; err == nil && i < len(shards); i++ {
		err = v.pair(ctx, shards[i], v.B, i == 0)
	}
	if err == nil {
		err = v.libraries(ctx, shards)
	}
	if err == nil && v.A.trivet && v.B.trivet && !v.linked {
		err = v.jobs(ctx)
	}
	if isForbidden(err) {
		err = fmt.Errorf("%w\n%s", err, verifyRights)
	}
	return v.result, err
}

var mayScan = right{"SCAN", []any{"SCAN", "none"}}

const verifyRights = "On both sides, verify needs ~* +@read +@transaction +info +select +function|list"

// pair compares a server, which may be one shard, with the cluster.
func (v *Verifier) pair(ctx context.Context, a, b *Side, first bool) error {
	if v.primary, v.replica, v.linked = a, b, a.id != "" && a.id == b.id && a.follows != b.follows && cmp.Or(a.state, b.state) != server.LinkStopped; a.follows && !a.shard {
		v.primary, v.replica = b, a
	}
	dbs := a.fields.databases()
	maps.Copy(dbs, b.fields.databases())
	maps.DeleteFunc(dbs, func(db int, _ int64) bool { return v.Databases != nil && !slices.Contains(v.Databases, db) })
	for _, db := range slices.Sorted(maps.Keys(dbs)) {
		if !a.shard || a.hasDatabase(ctx, db) {
			if err := v.database(ctx, db); err != nil {
				return err
			}
		} else if first {
			fmt.Fprintf(v.Out, "database %d, %s: missing in %v\n", db, count(dbs[db], "key"), a)
			v.result.Different += int(dbs[db])
		}
	}
	return nil
}

// hasDatabase is false for all but the first in a Redis Cluster.
func (s *Side) hasDatabase(ctx context.Context, db int) bool {
	client := s.open(db)
	defer client.Close()
	err := client.DBSize(ctx).Err()
	return err == nil || !isReply(err)
}

var errDiffers = errors.New("a key differs")

// contains reports whether a cluster is known to have all keys of a server, with equal values.
func contains(ctx context.Context, cluster, source *Side) bool {
	v := &Verifier{primary: source, replica: cluster}
	for db := range source.fields.databases() {
		c := v.comparison(ctx, db)
		err := c.ours.scan(ctx, func(keys []string) error {
			differ, _, err := c.differing(ctx, keys, false)
			if len(differ) > 0 {
				return errDiffers
			}
			return err
		})
		if c.close(); err != nil {
			return false
		}
	}
	return true
}

// bothKnow reports whether both sides have a command.
func (v *Verifier) bothKnow(ctx context.Context, args ...any) bool {
	unknown := func(s *Side) bool {
		return isUnknown(s.client.Do(ctx, args...).Err())
	}
	return !unknown(v.primary) && !unknown(v.replica)
}

// A comparison is that of one database.
type comparison struct {
	*Verifier
	db           int
	ours, theirs digester // of the primary and of the replica
}

func (v *Verifier) comparison(ctx context.Context, db int) *comparison {
	c := &comparison{Verifier: v, db: db}
	c.ours = digester{v.primary, v.primary.open(db), v.bothKnow(ctx, "PEXPIRETIME", ""), v.bothKnow(ctx, "HPEXPIRETIME", "", "FIELDS", 1, "")}
	c.theirs = c.ours
	c.theirs.side, c.theirs.client = v.replica, v.replica.open(db)
	return c
}

func (c *comparison) close() {
	c.ours.client.Close()
	c.theirs.client.Close()
}

func (v *Verifier) database(ctx context.Context, db int) error {
	c := v.comparison(ctx, db)
	defer c.close()
	if err := c.ours.scan(ctx, func(keys []string) error {
		v.result.Keys += len(keys)
		return c.compare(ctx, keys)
	}); err != nil {
		return err
	}
	return c.theirs.scan(ctx, func(keys []string) error {
		extra, err := c.ours.missing(ctx, keys)
		if err != nil {
			return err
		}
		return c.compare(ctx, extra)
	})
}

func (d digester) scan(ctx context.Context, each func(keys []string) error) error {
	for cursor := uint64(0); ; {
		keys, next, err := d.client.Scan(ctx, cursor, "", pageSize).Result()
		if err = d.side.fail("SCAN", err); err == nil {
			err = each(keys)
		}
		if cursor = next; err != nil || cursor == 0 {
			return err
		}
	}
}

// missing returns the keys that do not exist. A shard is not asked for those of others.
func (d digester) missing(ctx context.Context, keys []string) (absent []string, _ error) {
	pipe, replies := d.client.Pipeline(), make([]*redis.IntCmd, len(keys))
	for i, key := range keys {
		replies[i] = pipe.Exists(ctx, key)
	}
	if _, err := pipe.Exec(ctx); err != nil && !redis.HasErrorPrefix(err, "MOVED") {
		return nil, d.side.fail("EXISTS", err)
	}
	for i, reply := range replies {
		switch n, err := reply.Result(); {
		case d.side.shard && redis.HasErrorPrefix(err, "MOVED"):
		case err != nil:
			return nil, d.side.fail("EXISTS", err)
		case n == 0:
			absent = append(absent, keys[i])
		}
	}
	return absent, nil
}

// compare reads the keys that differ again, until they are equal or have held still on the primary.
func (c *comparison) compare(ctx context.Context, keys []string) error {
	keys, _, err := c.differing(ctx, keys, false)
	for ; err == nil && len(keys) > 0 && c.result.Different < maxShown; keys = keys[1:] {
		err = c.recheck(ctx, keys[0])
	}
	if err == nil && len(keys) > 0 { // the verdict is clear, and the rest is only counted
		keys, _, err = c.differing(ctx, keys, true)
		c.result.Different += len(keys)
	}
	return err
}

// differing returns the keys that differ, and the primary's digests of them. With wait, the replica first
// catches up.
func (c *comparison) differing(ctx context.Context, keys []string, wait bool) (differ []string, pairs [][2]digest, err error) {
	ours, err := c.ours.digests(ctx, keys)
	if err == nil && wait && c.linked {
		err = catchUp(ctx, c.primary, c.replica, lagTime)
	}
	if err != nil {
		return nil, nil, err
	}
	theirs, err := c.theirs.digests(ctx, keys)
	for i, key := range keys {
		if ours[i] != theirs[i] {
			differ, pairs = append(differ, key), append(pairs, [2]digest{ours[i], theirs[i]})
		}
	}
	return differ, pairs, err
}

func (c *comparison) recheck(ctx context.Context, key string) error {
	for try := 0; try < rechecks || try == rechecks && c.Pause > 0; try++ {
		why, still, err := c.atRest(ctx, key, try == rechecks)
		if err != nil || why == "" {
			return err
		}
		if still {
			c.report(&c.result.Different, "database %d, key %.200q: %s", c.db, key, why)
			return nil
		}
	}
	c.report(&c.result.Busy, "database %d, key %.200q: not compared, because it keeps changing", c.db, key)
	return nil
}

// atRest compares a key, and reports whether it has held still on the primary meanwhile. WATCH does not see
// changes of consumer groups, so the key is also read twice.
func (c *comparison) atRest(ctx context.Context, key string, pause bool) (why string, still bool, err error) {
	watcher := c.ours.client.Conn()
	defer watcher.Close()
	if pause {
		if err := c.primary.do(ctx, "CLIENT", "PAUSE", c.Pause.Milliseconds(), "WRITE"); err != nil {
			return "", false, err
		}
		defer func() { err = errors.Join(err, c.primary.do(context.WithoutCancel(ctx), "CLIENT", "UNPAUSE")) }()
	}
	if err := watcher.Do(ctx, "WATCH", key).Err(); err != nil {
		return "", false, c.primary.fail("WATCH", err)
	}
	_, pairs, err := c.differing(ctx, []string{key}, true)
	again, errAgain := c.ours.digests(ctx, []string{key})
	errMulti := watcher.Do(ctx, "MULTI").Err()
	exec := watcher.Do(ctx, "EXEC").Err()
	if still = exec == nil; isNil(exec) {
		exec = nil
	}
	if err = errors.Join(err, errAgain, errMulti, exec); err != nil || len(pairs) == 0 {
		return "", false, err
	}
	return pairs[0][0].differs(pairs[0][1], c.primary, c.replica), still && again[0] == pairs[0][0], nil
}

func (v *Verifier) report(count *int, format string, args ...any) {
	if *count++; *count <= maxShown {
		fmt.Fprintf(v.Out, format+"\n", args...)
	}
}

// libraries compares the cluster's with those of all shards together.
func (v *Verifier) libraries(ctx context.Context, shards []*Side) error {
	ours, err := v.B.libraries(ctx)
	theirs := map[string]any{}
	for _, s := range shards {
		some, errShard := s.libraries(ctx)
		maps.Copy(theirs, some)
		err = errors.Join(err, errShard)
	}
	if err == nil && !maps.Equal(ours, theirs) {
		v.report(&v.result.Different, "the function libraries differ")
	}
	return err
}

// jobs compares how many jobs two clusters have outside their keys.
func (v *Verifier) jobs(ctx context.Context) error {
	a, err := v.A.contents(ctx)
	b, errB := v.B.contents(ctx)
	if err = errors.Join(err, errB); err == nil && a.jobs != b.jobs {
		v.report(&v.result.Different, "%v has %s, and %v has %d", v.A, count(a.jobs, "leased or delayed job"), v.B, b.jobs)
	}
	return err
}
