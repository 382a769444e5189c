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
// reach. The other two have words such as 2=8mb and 2=allkeys-lrm.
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
	d.policies, _ = readByDatabase(values[DatabasePolicy], parseDatabasePolicy)
	sizes, _ := readByDatabase(values[DatabaseMemory], parseQuota)
	for _, db := range slices.Sorted(maps.Keys(sizes)) {
		bytes, _ := strconv.Atoi(sizes[db])
		d.quotas = append(d.quotas, Quota{db, bytes, d.policy(db)})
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
		values, err := readByDatabase(text, parse)
		var words []string
		for _, db := range slices.Sorted(maps.Keys(values)) {
			words = append(words, fmt.Sprintf("%d=%s", db, values[db]))
		}
		return strings.Join(words, " "), err
	}
}

// readByDatabase reads words of the form DB=VALUE. The last word for a database counts. Parse returns "" for the default.
func readByDatabase(text string, parse func(string) (string, error)) (values map[int]string, _ error) {
	for word := range strings.FieldsSeq(text) {
		number, given, found := strings.Cut(word, "=")
		db, err := strconv.ParseUint(number, 10, 8)
		if !found || err != nil || strings.Contains(given, ",") {
			return nil, fmt.Errorf("%.80q is not DB=VALUE, with a database from 0 to %d; spaces separate databases", word, keyspace.Databases-1)
		}
		value, err := parse(given)
		switch {
		case err != nil:
			return nil, fmt.Errorf("%.80q: %w", word, err)
		case value == "":
			delete(values, int(db))
		case values == nil:
			values = map[int]string{int(db): value}
		default:
			values[int(db)] = value
		}
	}
	return values, nil
}

func parseQuota(text string) (string, error) {
	bytes, ok := ParseBytes(text)
	switch {
	case text == "", ok && bytes == 0:
		return "", nil
	case !ok || bytes > maxLimit:
		return "", errors.New("use a size such as 100mb or 1gb")
	}
	return strconv.FormatUint(bytes, 10), nil
}

func parseDatabasePolicy(text string) (string, error) {
	switch policy := strings.ToLower(text); policy {
	case "", NoEviction:
		return "", nil
	case VolatileTTL, VolatileLRM, AllKeysLRM:
		return policy, nil
	}
	return "", errors.New("use noeviction, volatile-ttl, volatile-lrm or allkeys-lrm; the last two evict the least recently modified keys, since reads leave no trace for LRU or LFU")
}

// AmendsDatabases returns what a value that begins with a plus sign makes of a setting's present one. It returns other values as they are.
func AmendsDatabases(name, present, text string) string {
	if rest, ok := strings.CutPrefix(text, amends); ok && (name == DatabaseMemory || name == DatabasePolicy) {
		return present + " " + rest
	}
	return text
}
