package move

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// A Verifier compares two sides key by key. One may follow the other and take writes meanwhile.
type Verifier struct {
	A, B *Side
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

// Run compares all databases and the function libraries.
func (v *Verifier) Run(ctx context.Context) (Result, error) {
	a, err := v.A.position(ctx)
	b, errB := v.B.position(ctx)
	if err = errors.Join(err, errB); err != nil {
		return v.result, err
	}
	if v.primary, v.replica, v.linked = v.A, v.B, a.id != "" && a.id == b.id && a.follows != b.follows; a.follows {
		v.primary, v.replica = v.B, v.A
	}
	dbs, err := v.databases(ctx)
	for i := 0; err == nil && i < len(dbs); i++ {
		err = v.database(ctx, dbs[i])
	}
	if err == nil {
		err = v.libraries(ctx)
	}
	return v.result, err
}

// databases returns those that have keys on either side.
func (v *Verifier) databases(ctx context.Context) ([]int, error) {
	dbs := map[int]bool{}
	for _, s := range []*Side{v.A, v.B} {
		info, err := s.info(ctx, "keyspace")
		if err != nil {
			return nil, err
		}
		for name := range info {
			if db, err := strconv.Atoi(strings.TrimPrefix(name, "db")); err == nil {
				dbs[db] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(dbs)), nil
}

// bothKnow reports whether both sides have a command.
func (v *Verifier) bothKnow(ctx context.Context, args ...any) bool {
	unknown := func(s *Side) bool {
		err := s.client.Do(ctx, args...).Err()
		return err != nil && strings.Contains(err.Error(), "unknown command")
	}
	return !unknown(v.A) && !unknown(v.B)
}

// A comparison is that of one database.
type comparison struct {
	*Verifier
	db           int
	ours, theirs digester // of the primary and of the replica
}

func (v *Verifier) database(ctx context.Context, db int) error {
	c := comparison{Verifier: v, db: db}
	c.ours = digester{v.primary.open(db), v.bothKnow(ctx, "PEXPIRETIME", ""), v.bothKnow(ctx, "HPEXPIRETIME", "", "FIELDS", 1, "")}
	c.theirs = c.ours
	c.theirs.client = v.replica.open(db)
	defer c.ours.client.Close()
	defer c.theirs.client.Close()
	if err := scan(ctx, c.ours.client, func(keys []string) error {
		v.result.Keys += len(keys)
		return c.compare(ctx, keys)
	}); err != nil {
		return err
	}
	return scan(ctx, c.theirs.client, func(keys []string) error {
		extra, err := missing(ctx, c.ours.client, keys)
		if err != nil {
			return err
		}
		return c.compare(ctx, extra)
	})
}

func scan(ctx context.Context, client *redis.Client, each func(keys []string) error) error {
	for cursor := uint64(0); ; {
		keys, next, err := client.Scan(ctx, cursor, "", pageSize).Result()
		if err == nil {
			err = each(keys)
		}
		if cursor = next; err != nil || cursor == 0 {
			return err
		}
	}
}

// missing returns the keys that do not exist.
func missing(ctx context.Context, client *redis.Client, keys []string) (absent []string, err error) {
	var readers []func(asker)
	for _, key := range keys {
		readers = append(readers, func(ask asker) {
			if ask("EXISTS", key) == int64(0) {
				absent = append(absent, key)
			}
		})
	}
	err = inLockstep(ctx, client, readers)
	return absent, err
}

// compare reads the keys that differ again, until they are equal or have held still on the primary.
func (c *comparison) compare(ctx context.Context, keys []string) error {
	keys, _, err := c.differing(ctx, keys, false)
	for _, key := range keys {
		if err == nil {
			err = c.recheck(ctx, key)
		}
	}
	return err
}

// differing returns the keys that differ, and the primary's digests of them. With wait, the replica first
// catches up.
func (c *comparison) differing(ctx context.Context, keys []string, wait bool) (differ []string, pairs [][2]digest, err error) {
	ours, err := c.ours.digests(ctx, keys)
	if err == nil && wait && c.linked {
		ctx, cancel := context.WithTimeout(ctx, lagTime)
		defer cancel()
		err = catchUp(ctx, c.primary, c.replica)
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
		return "", false, err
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

func (v *Verifier) libraries(ctx context.Context) error {
	var code [2]map[any]any
	for i, s := range []*Side{v.A, v.B} {
		all, err := s.client.Do(ctx, "FUNCTION", "LIST", "WITHCODE").Slice()
		if err != nil && !strings.Contains(err.Error(), "unknown command") { // Redis 6.2 has none
			return err
		}
		code[i] = map[any]any{}
		for _, library := range all {
			code[i][field(library, "library_name")] = field(library, "library_code")
		}
	}
	if !maps.Equal(code[0], code[1]) {
		v.report(&v.result.Different, "the function libraries differ")
	}
	return nil
}
