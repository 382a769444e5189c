package settings

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm/internal/keyspace"
)

// The settings of databases, from level 6 on. Databases is their number, which never falls, so that no key is out of
// reach. The other two have words such as 2=8mb and 2=allkeys-lrm, and are layered and amended as QueueLimits is.
const Databases, DatabaseMemory, DatabasePolicy = "databases", "db-maxmemory", "db-maxmemory-policy"

// The policies of a database, besides VolatileTTL.
const NoEviction, VolatileLRM, AllKeysLRM = "noeviction", "volatile-lrm", "allkeys-lrm"

// A Quota limits the size of a database.
type Quota struct {
	DB     int
	Bytes  int
	Policy string
}

// databases are what follows from those settings.
type databases struct {
	further  int     // beyond the first ones
	quotas   []Quota // in the order of their databases
	policies map[int]string
}

func readDatabases(values map[string]string) (d databases) {
	d.further = furtherDatabases(values[Databases])
	d.policies = readByDatabase(values[DatabasePolicy])
	sizes := readByDatabase(values[DatabaseMemory])
	for _, db := range slices.Sorted(maps.Keys(sizes)) {
		if bytes, _ := strconv.Atoi(sizes[db]); bytes > 0 && bytes <= maxLimit {
			d.quotas = append(d.quotas, Quota{db, bytes, d.policy(db)})
		}
	}
	return d
}

func furtherDatabases(text string) int {
	n, _ := strconv.Atoi(text)
	return min(max(n, keyspace.FirstDatabases), keyspace.Databases) - keyspace.FirstDatabases
}

func (d *databases) policy(db int) string {
	if policy, ok := d.policies[db]; ok {
		return policy
	}
	return NoEviction
}

// Databases returns how many databases SELECT reaches.
func (s *Settings) Databases() int { return keyspace.FirstDatabases + s.databases.further }

// Quotas returns those of all databases that have one, in their order, or nil. They must not be changed.
func (s *Settings) Quotas() []Quota { return s.databases.quotas }

// Quota returns that of a database, or nil. It must not be changed.
func (s *Settings) Quota(db int) *Quota {
	quotas := s.databases.quotas
	if at, found := slices.BinarySearchFunc(quotas, db, func(q Quota, db int) int { return q.DB - db }); found {
		return &quotas[at]
	}
	return nil
}

// PolicyOf returns the policy of a database, which has no effect without a quota.
func (s *Settings) PolicyOf(db int) string { return s.databases.policy(db) }

// byDatabase returns the parser of a setting with a value for some databases.
func byDatabase(parse func(string) (string, error)) func(string) (string, error) {
	return func(text string) (string, error) {
		rest, amending := strings.CutPrefix(strings.TrimSpace(text), amends)
		values := map[int]string{}
		for word := range strings.FieldsSeq(rest) {
			db, value, ok := cutDatabase(word)
			if !ok || strings.Contains(value, ",") {
				return "", fmt.Errorf("%.80q is not DB=VALUE, with a database from 0 to %d; spaces separate databases", word, keyspace.Databases-1)
			}
			if _, twice := values[db]; twice {
				return "", fmt.Errorf("database %d is named twice", db)
			}
			var err error
			if value != "" {
				value, err = parse(value)
			}
			if err != nil {
				return "", fmt.Errorf("%.80q: %w", word, err)
			}
			values[db] = value
		}
		if amending {
			return strings.TrimSpace(amends + " " + formatByDatabase(values)), nil
		}
		maps.DeleteFunc(values, func(_ int, value string) bool { return value == "" })
		return formatByDatabase(values), nil
	}
}

func cutDatabase(word string) (db int, value string, ok bool) {
	number, value, found := strings.Cut(word, "=")
	n, err := strconv.ParseUint(number, 10, 8)
	return int(n), value, found && err == nil
}

// readByDatabase reads words of the form DB=VALUE. The last word for a database counts, and one without a value removes it.
func readByDatabase(text string) map[int]string {
	values := map[int]string{}
	for word := range strings.FieldsSeq(text) {
		switch db, value, ok := cutDatabase(word); {
		case !ok:
		case value == "":
			delete(values, db)
		default:
			values[db] = value
		}
	}
	return values
}

func formatByDatabase(values map[int]string) string {
	var words []string
	for _, db := range slices.Sorted(maps.Keys(values)) {
		words = append(words, fmt.Sprintf("%d=%s", db, values[db]))
	}
	return strings.Join(words, " ")
}

func parseQuota(text string) (string, error) {
	bytes, ok := ParseBytes(text)
	if !ok || bytes > maxLimit {
		return "", errors.New("use a size such as 100mb or 1gb, or 0 for no quota")
	}
	return strconv.FormatUint(bytes, 10), nil
}

func parseDatabasePolicy(text string) (string, error) {
	switch policy := strings.ToLower(text); policy {
	case NoEviction, VolatileTTL, VolatileLRM, AllKeysLRM:
		return policy, nil
	}
	return "", errors.New("use noeviction, volatile-ttl, volatile-lrm or allkeys-lrm; the last two evict the least recently modified keys, since reads leave no trace for LRU or LFU")
}
