package move

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/cmd/trivet/internal/ingest"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/spec"
)

// used returns the databases that have keys, as far as the user may know.
func (x facts) used() []int { return slices.Sorted(maps.Keys(x.fields.databases())) }

// checkDatabases returns an error unless the cluster has each of a source's databases, which are in ascending order.
// It asks with SELECT, which needs no administrator.
func (s *Side) checkDatabases(ctx context.Context, used []int) error {
	client := s.open(0)
	defer client.Close()
	for i, db := range used {
		switch err := client.Do(ctx, "SELECT", db).Err(); {
		case spec.ErrorID("database-denied").Matches(err):
			return fmt.Errorf("the source has keys in database %d, which this user may not use at %v: log in as another, or add the database to its db= rule", db, s)
		case err == nil, isForbidden(err): // the import meets the same error, if it has to select
		case isReply(err) && strings.HasPrefix(err.Error(), "ERR"):
			return s.errLacksDatabases(ctx, used[i:])
		default:
			return s.fail("SELECT", err)
		}
	}
	return nil
}

func (s *Side) errLacksDatabases(ctx context.Context, lacking []int) error {
	highest := slices.Max(lacking)
	if highest >= acl.MaxDatabases {
		return fmt.Errorf("the source has keys in database %d, and trivet can have only databases 0 to %d: move them to one of those first, with SWAPDB",
			highest, acl.MaxDatabases-1)
	}
	has := "fewer databases"
	if n, err := s.setting(ctx, "databases"); err == nil && n != "" {
		has = "only " + n + " databases"
	}
	return fmt.Errorf("the source has keys in %s, and %v has %s: first run CONFIG SET databases %d there", nameDatabases(lacking), s, has, highest+1)
}

func nameDatabases(all []int) string {
	if len(all) == 1 {
		return fmt.Sprint("database ", all[0])
	}
	var numbers []string
	for _, db := range all {
		numbers = append(numbers, strconv.Itoa(db))
	}
	return "databases " + strings.Join(numbers, ", ")
}

// databasesIn reads a source to its end or its first error, and returns the databases that have keys to write.
func databasesIn(ctx context.Context, source ingest.Source) ([]int, error) {
	used := map[int]bool{}
	for ctx.Err() == nil {
		r, err := source.Next(ctx)
		if err != nil {
			return slices.Sorted(maps.Keys(used)), err
		}
		if needsDatabase(r) {
			used[r.DB] = true
		}
	}
	return nil, ctx.Err()
}

func needsDatabase(r *ingest.Record) bool { return r.DB >= 0 && r.Skip == "" }

// A fittingSource ends at the first key whose database the cluster lacks. That is as early as it can be known of a pipe,
// or of a server that does not answer INFO.
type fittingSource struct {
	ingest.Source
	cluster *Side
	checked map[int]bool
}

// Next implements ingest.Source.
func (f fittingSource) Next(ctx context.Context) (*ingest.Record, error) {
	r, err := f.Source.Next(ctx)
	if err != nil || !needsDatabase(r) || f.checked[r.DB] {
		return r, err
	}
	if err := f.cluster.checkDatabases(ctx, []int{r.DB}); err != nil {
		return nil, err
	}
	f.checked[r.DB] = true
	return r, nil
}
