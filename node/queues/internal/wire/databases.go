package wire

import (
	"slices"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm/spec"
)

// MaxDatabases is the most databases that trivet can have.
const MaxDatabases = 256

// DeniedDatabase reports whether an error means that the user is confined to other databases.
func DeniedDatabase(err error) bool { return IsReply(err, spec.ErrorID("database-denied")) }

// Databases returns those that may have keys, in ascending order. The user may not be allowed in all of them.
func (c *Client) Databases() ([]int, error) {
	info, err := c.Do(c.Context, "INFO", "keyspace")
	switch {
	case Fatal(err):
		return nil, err
	case err != nil:
		return c.selectable(), c.Context.Err()
	}
	all := []int{0}                               // INFO does not count leased jobs
	for line := range strings.Lines(Text(info)) { // db1:keys=5,expires=0
		name, _, _ := strings.Cut(line, ":")
		if db, err := strconv.Atoi(strings.TrimPrefix(name, "db")); err == nil && db > 0 {
			all = append(all, db)
		}
	}
	slices.Sort(all)
	return all, nil
}

// selectable is Databases for a user who may not run INFO.
func (c *Client) selectable() []int {
	defer c.Use(0)()
	all := []int{0}
	for c.DB = 1; c.DB < MaxDatabases; c.DB++ {
		switch err := c.SelectDB(); {
		case err == nil:
			all = append(all, c.DB)
		case !DeniedDatabase(err): // the server has no more, or the user may not run SELECT
			return all
		}
	}
	return all
}
