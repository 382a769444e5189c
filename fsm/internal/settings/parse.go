package settings

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/num"
)

// The settings with the limits of new streams, and their greatest values.
const (
	IdmpDuration = "stream-idmp-duration"
	IdmpSize     = "stream-idmp-maxsize"

	MaxIdmpDuration = 86400 // seconds
	MaxIdmpSize     = 10000
)

// A setting has the parser of its values, which returns the canonical form. The error is
// for the client.
type setting struct {
	name   string
	reader reader
	parse  func(text string) (string, error)
}

// A reader is who acts on a setting.
type reader uint8

const (
	eachNode reader = iota
	theState
)

var knownSettings = []setting{
	{"acllog-max-len", eachNode, wholeNumber(0, MaxDenied)},
	{"client-output-buffer-limit", eachNode, parseBufferLimits},
	{Databases, theState, wholeNumber(keyspace.FirstDatabases, keyspace.Databases)},
	{DatabaseMemory, theState, byDatabase(parseQuota)},
	{DatabasePolicy, theState, byDatabase(parseDatabasePolicy)},
	{"latency-monitor-threshold", eachNode, wholeNumber(0, math.MaxInt64)},
	{"maxclients", eachNode, wholeNumber(1, math.MaxUint32)},
	{maxMemory, theState, byteNumber},
	{"maxmemory-clients", eachNode, parseClientMemory},
	{Policy, theState, parsePolicy},
	{"notify-keyspace-events", theState, notify.Canonical},
	{"protected-mode", eachNode, yesOrNo},
	{QueueLimits, theState, parseQueueLimits},
	{SentinelName, eachNode, parseSentinelName},
	{SentinelSaved, eachNode, textUpTo(16 << 10)},
	{"slowlog-log-slower-than", eachNode, wholeNumber(-1, math.MaxInt64)},
	{"slowlog-max-len", eachNode, wholeNumber(0, MaxSlow)},
	{IdmpDuration, theState, wholeNumber(1, MaxIdmpDuration)},
	{IdmpSize, theState, wholeNumber(1, MaxIdmpSize)},
	{"timeout", eachNode, wholeNumber(0, math.MaxInt32)},
	{"undelivered-pops", theState, parseDropped},
	{"work-limit", theState, parseWorkLimit},
	{"work-memory", theState, byteNumber},
	{WorkerUsers, eachNode, parseWorkerUsers},
}

// Names returns those of all settings that CONFIG SET changes.
func Names() (names []string) {
	for _, s := range knownSettings {
		names = append(names, s.name)
	}
	return names
}

// Parse returns the canonical form of a value. The error is ErrUnknown or
// has Redis's text for an invalid value.
func Parse(name, text string) (string, error) {
	i := slices.IndexFunc(knownSettings, func(s setting) bool { return s.name == name })
	if i < 0 {
		return "", ErrUnknown
	}
	if text == Unset {
		return Unset, nil
	}
	return knownSettings[i].parse(text)
}

// LevelOf returns the level that the cluster needs for a setting's value.
func LevelOf(name, value string) uint64 {
	if name == "notify-keyspace-events" && value != Unset {
		return notify.Needs(value).Level()
	}
	if (name == IdmpDuration || name == IdmpSize) && value != Unset {
		return level.IdempotenceRecords.Level()
	}
	if (name == SentinelName || name == SentinelSaved) && value != Unset {
		return level.SentinelGroups.Level()
	}
	if name == QueueLimits && slices.ContainsFunc(ReadQueueLimits(value), func(l QueueLimit) bool { return l.Single }) {
		return level.KeyLayouts.Level()
	}
	if name == QueueLimits && value != Unset {
		return level.QueueLimits.Level()
	}
	if name == Databases && furtherDatabases(value) > 0 {
		return level.MoreDatabases.Level()
	}
	if (name == DatabaseMemory || name == DatabasePolicy) && value != Unset {
		return level.DatabaseQuotas.Level()
	}
	if name == WorkerUsers {
		return level.Permits.Level()
	}
	if name == Policy && value == VolatileTTL {
		return level.VolatileTTL.Level()
	}
	return 0
}

func wholeNumber(least, most int64) func(string) (string, error) {
	return func(text string) (string, error) {
		n, ok := num.Parse([]byte(text))
		switch {
		case !ok:
			return "", errors.New("argument couldn't be parsed into an integer")
		case n < least || n > most:
			return "", fmt.Errorf("argument must be between %d and %d inclusive", least, most)
		}
		return text, nil
	}
}

func textUpTo(size int) func(string) (string, error) {
	return func(text string) (string, error) {
		if len(text) > size {
			return "", fmt.Errorf("argument must be at most %d bytes long", size)
		}
		return text, nil
	}
}

// parseSentinelName keeps spaces around the word, by which a group may be called "default".
func parseSentinelName(text string) (string, error) {
	if len(strings.Fields(text)) > 1 {
		return "", errors.New("argument must be one word")
	}
	return textUpTo(256)(text)
}

func byteNumber(text string) (string, error) {
	n, ok := ParseBytes(text)
	if !ok {
		return "", errors.New("argument must be a memory value")
	}
	return strconv.FormatUint(n, 10), nil
}

// parseClientMemory takes a number of bytes. Redis also accepts a percentage of maxmemory,
// which here limits only the data.
func parseClientMemory(text string) (string, error) {
	if n, _ := ParseBytes(text); n > math.MaxInt64 {
		return "", fmt.Errorf("argument must be between 0 and %d inclusive", int64(math.MaxInt64))
	}
	return byteNumber(text)
}

func yesOrNo(text string) (string, error) {
	switch answer := strings.ToLower(text); answer {
	case "yes", "no":
		return answer, nil
	}
	return "", errors.New("argument must be 'yes' or 'no'")
}

var byteUnits = map[string]uint64{
	"": 1, "b": 1, "k": 1e3, "kb": 1 << 10, "m": 1e6, "mb": 1 << 20, "g": 1e9, "gb": 1 << 30,
}

// ParseBytes reads a size as in redis.conf: 100mb is 100*1024*1024, 100m is 100,000,000.
func ParseBytes(text string) (n uint64, ok bool) {
	digits := strings.TrimRight(text, "bkmgBKMG")
	unit, ok := byteUnits[strings.ToLower(text[len(digits):])]
	n, err := strconv.ParseUint(digits, 10, 64)
	if !ok || err != nil || n > math.MaxUint64/unit {
		return 0, false
	}
	return n * unit, true
}

var policies = []string{
	"volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl", "volatile-lrm",
	"allkeys-lru", "allkeys-lfu", "allkeys-random", "allkeys-lrm", "noeviction",
}

func parsePolicy(text string) (string, error) {
	switch policy := strings.ToLower(text); {
	case policy == NoEviction, policy == VolatileTTL:
		return policy, nil
	case slices.Contains(policies, policy):
		return "", errors.New("trivet supports only noeviction and volatile-ttl here; give a cache its own database, with db-maxmemory and the db-maxmemory-policy allkeys-lrm, volatile-lrm or volatile-ttl")
	}
	return "", errors.New("argument(s) must be one of the following: " + strings.Join(policies, ", "))
}

// A settingError has Redis's text for an invalid value.
type settingError string

func (e settingError) Error() string { return string(e) }

// parseBufferLimits reads "class hard soft seconds" for each class. The last limit of a
// class counts, so a client may append to the present value.
func parseBufferLimits(text string) (string, error) {
	words := strings.Fields(text)
	if len(words) == 0 || len(words)%4 != 0 {
		return "", settingError("Wrong number of arguments in buffer limit configuration.")
	}
	limits := map[string]uint64{}
	for ; len(words) > 0; words = words[4:] {
		hard, ok1 := ParseBytes(words[1])
		soft, ok2 := ParseBytes(words[2])
		seconds, ok3 := num.Parse([]byte(words[3]))
		class := strings.ToLower(words[0])
		switch {
		case class != "normal" && class != "slave" && class != "replica" && class != "pubsub":
			return "", settingError("Invalid client class specified in buffer limit configuration.")
		case !ok1 || !ok2 || !ok3 || seconds < 0:
			return "", settingError("Error in hard, soft or soft_seconds setting in buffer limit configuration.")
		case (class == "normal" || class == "pubsub") && soft == 0 && seconds == 0:
			limits[class] = hard
		case hard != 0 || soft != 0 || seconds != 0:
			return "", errors.New("trivet has hard limits for the classes normal and pubsub, and no others: all else must be 0")
		}
	}
	for _, class := range []string{"normal", "pubsub"} {
		if _, given := limits[class]; !given {
			return "", errors.New("the limit of class " + class + " is missing")
		}
	}
	return BufferLimits(limits["normal"], limits["pubsub"]), nil
}
