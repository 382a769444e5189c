package fsm

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/glob"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// settingCode has the internal commands for settings. CONFIG SET sends values that it has
// checked; a leader sends those of its flags, see MemoryFlag.
var settingCode = code{
	"SETTINGS|SET":  settingsSet,
	"SETTINGS|FULL": settingsFull,
}

// MemoryFlag is the setting with the leader's --max-memory, so that all nodes use the same
// limit. A maxmemory of CONFIG SET has precedence.
const MemoryFlag = "maxmemory-flag"

// Settings of a cluster that takes the place of a Redis under Sentinel, from level 5 on.
const (
	SentinelName  = "sentinel-name"  // the group's name, under which Sentinel clients find the cluster
	SentinelSaved = "sentinel-saved" // what trivet cutover needs to give the group back to its Sentinels
)

// Unset is the value that removes a setting, so that the node's flag or the default
// applies again.
const Unset = "default"

// ErrUnknownSetting says that a setting does not exist or cannot be changed.
var ErrUnknownSetting = errors.New("unknown setting")

// Settings are the values of CONFIG SET, the same on all nodes. They are immutable: a
// change makes new ones.
type Settings struct {
	values map[string]string
	memory uint64 // maxmemory in bytes, 0 for no limit
	notify notify.Events
	drops  dropped
	work   workLimits

	diskFull bool // see DiskFull
}

var noSettings = &Settings{work: workLimitsOf(nil)}

// A setting has the parser of its values, which returns the canonical form. The error is
// for the client.
type setting struct {
	name  string
	parse func(text string) (string, error)
}

// Limits of the lengths of logs that a node keeps in memory. Older versions accepted larger
// values, which count as these.
const (
	MaxSlow   = 10_000 // slowlog-max-len: an entry has up to 5 KB
	MaxDenied = 1_000  // acllog-max-len: the same
)

var knownSettings = []setting{
	{"acllog-max-len", wholeNumber(0, MaxDenied)},
	{"client-output-buffer-limit", parseBufferLimits},
	{"latency-monitor-threshold", wholeNumber(0, math.MaxInt64)},
	{"maxclients", wholeNumber(1, math.MaxUint32)},
	{"maxmemory", byteNumber},
	{"maxmemory-clients", parseClientMemory},
	{"maxmemory-policy", parsePolicy},
	{"notify-keyspace-events", notify.Canonical},
	{"protected-mode", yesOrNo},
	{SentinelName, parseSentinelName},
	{SentinelSaved, textUpTo(16 << 10)},
	{"slowlog-log-slower-than", wholeNumber(-1, math.MaxInt64)},
	{"slowlog-max-len", wholeNumber(0, MaxSlow)},
	{idmpDurationSetting, wholeNumber(1, maxIdmpDuration)},
	{idmpSizeSetting, wholeNumber(1, maxIdmpSize)},
	{"timeout", wholeNumber(0, math.MaxInt32)},
	{"undelivered-pops", parseDropped},
	{"work-limit", parseWorkLimit},
	{"work-memory", byteNumber},
}

// ParseSetting returns the canonical form of a value. The error is ErrUnknownSetting or
// has Redis's text for an invalid value.
func ParseSetting(name, text string) (string, error) {
	i := slices.IndexFunc(knownSettings, func(s setting) bool { return s.name == name })
	if i < 0 {
		return "", ErrUnknownSetting
	}
	if text == Unset {
		return Unset, nil
	}
	return knownSettings[i].parse(text)
}

// SettingLevel returns the level that the cluster needs for a setting's value.
func SettingLevel(name, value string) uint64 {
	if name == "notify-keyspace-events" && value != Unset {
		return notify.Needs(value).Level()
	}
	if (name == idmpDurationSetting || name == idmpSizeSetting) && value != Unset {
		return level.IdempotenceRecords.Level()
	}
	if (name == SentinelName || name == SentinelSaved) && value != Unset {
		return level.SentinelGroups.Level()
	}
	return 0
}

// Get returns a setting's value in canonical form, and whether it is set.
func (s *Settings) Get(name string) (value string, ok bool) {
	value, ok = s.values[name]
	return value, ok
}

// Int returns the value of an integer setting, or otherwise if it is not set.
func (s *Settings) Int(name string, otherwise int64) int64 {
	if n, ok := num.Parse([]byte(s.values[name])); ok {
		return n
	}
	return otherwise
}

// MaxMemory returns the limit of the data in bytes, 0 for none.
func (s *Settings) MaxMemory() uint64 { return s.memory }

// Misses reports whether missing keys are notified.
func (s *Settings) Misses() bool { return s.notify&notify.Miss != 0 }

// Settings returns the current settings.
func (s *State) Settings() *Settings { return s.settings }

// with returns a copy with pairs of names and values added or replaced.
func (s *Settings) with(pairs [][]byte) *Settings {
	values := maps.Clone(s.values)
	if values == nil {
		values = map[string]string{}
	}
	for i := 0; i+1 < len(pairs); i += 2 {
		name, value := string(pairs[i]), string(pairs[i+1])
		if value == Unset {
			delete(values, name)
		} else {
			values[name] = value
		}
	}
	return newSettings(values)
}

// newSettings parses the settings that the state itself uses. It ignores a value that this
// version cannot read, but keeps it for newer ones.
func newSettings(values map[string]string) *Settings {
	if len(values) == 0 {
		return noSettings
	}
	s := &Settings{values: values, work: workLimitsOf(values)}
	limit, ok := values["maxmemory"]
	if !ok {
		limit = values[MemoryFlag]
	}
	s.memory, _ = ParseBytes(limit)
	_, s.diskFull = values[DiskFull]
	s.notify, _ = notify.Parse(values["notify-keyspace-events"])
	s.drops, _ = readDropped(values["undelivered-pops"])
	return s
}

// A dropped is the setting undelivered-pops: "return" or "drop", then exceptions, to which the
// opposite applies: key:PATTERN or user:NAME.
type dropped struct {
	all   bool
	keys  []string
	users []string
}

func readDropped(text string) (d dropped, err error) {
	words := strings.Fields(text)
	if len(words) == 0 {
		return d, nil
	}
	switch d.all = strings.EqualFold(words[0], "drop"); {
	case !d.all && !strings.EqualFold(words[0], "return"):
		return d, errDropped
	}
	for _, word := range words[1:] {
		switch kind, name, _ := strings.Cut(word, ":"); {
		case kind == "key" && name != "":
			d.keys = append(d.keys, name)
		case kind == "user" && name != "":
			d.users = append(d.users, name)
		default:
			return d, errDropped
		}
	}
	return d, nil
}

var errDropped = errors.New("argument must be 'return' or 'drop', and then key:PATTERN or user:NAME for each exception")

func parseDropped(text string) (string, error) {
	d, err := readDropped(text)
	if err != nil || strings.TrimSpace(text) == "" {
		return "", errDropped
	}
	words := []string{"return"}
	if d.all {
		words[0] = "drop"
	}
	return strings.Join(append(words, strings.Fields(text)[1:]...), " "), nil
}

// maxDropWork bounds the steps of comparing a key with a pattern of undelivered-pops.
const maxDropWork = 10_000

// ReturnsAll reports whether undelivered elements return to any key, whoever popped them.
func (s *Settings) ReturnsAll() bool {
	return !s.drops.all && len(s.drops.keys)+len(s.drops.users) == 0
}

// Returns reports whether what a user pops from one of these keys returns if it was not
// delivered.
func (s *Settings) Returns(user string, keys [][]byte) bool {
	d := &s.drops
	if slices.Contains(d.users, user) {
		return d.all
	}
	for _, pattern := range d.keys {
		for _, key := range keys {
			if ok, _ := glob.Count(pattern, string(key), maxDropWork); ok {
				return d.all
			}
		}
	}
	return !d.all
}

func settingsSet(tx *Tx, args [][]byte) resp.Value {
	tx.chargeEach(args[1:], cost.Insert)
	if tx.write {
		tx.st.settings = tx.st.settings.with(args[1:])
	}
	return resp.OK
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
	n, ok := ParseBytes(text)
	switch {
	case !ok:
		return "", errors.New("argument must be a memory value")
	case n > math.MaxInt64:
		return "", fmt.Errorf("argument must be between 0 and %d inclusive", int64(math.MaxInt64))
	}
	return strconv.FormatUint(n, 10), nil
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
	case policy == "noeviction":
		return policy, nil
	case slices.Contains(policies, policy):
		return "", errors.New("trivet evicts no keys: only noeviction is possible")
	}
	return "", errors.New("argument(s) must be one of the following: " + strings.Join(policies, ", "))
}

// BufferLimits returns client-output-buffer-limit for the two limits that trivet has: the
// bytes that may be buffered for a normal client and for a subscriber. Replicas are not
// clients here.
func BufferLimits(normal, pubsub uint64) string {
	return fmt.Sprintf("normal %d 0 0 slave 0 0 0 pubsub %d 0 0", normal, pubsub)
}

// BufferLimits returns how many bytes may be buffered for a normal client and for a
// subscriber. The arguments are the defaults.
func (s *Settings) BufferLimits(normal, pubsub uint64) (uint64, uint64) {
	words := strings.Fields(s.values["client-output-buffer-limit"])
	limit := func(class string, otherwise uint64) uint64 {
		if i := slices.Index(words, class); i >= 0 && i+1 < len(words) {
			if n, ok := ParseBytes(words[i+1]); ok {
				return n
			}
		}
		return otherwise
	}
	return limit("normal", normal), limit("pubsub", pubsub)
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

func encodeSettings(e *value.Encoder, f *Frozen) {
	values := f.settings.values
	e.Uvarint(uint64(len(values)))
	for _, name := range slices.Sorted(maps.Keys(values)) {
		e.String(name)
		e.String(values[name])
	}
}

func decodeSettings(d *value.Decoder, s *State) {
	values, last := map[string]string{}, ""
	n := d.Uvarint()
	all := n
	if n == 0 || len(s.settings.values) > 0 {
		d.Fail("list of settings that is empty or comes twice")
	}
	for ; n > 0 && d.Err == nil; n-- {
		name := d.String()
		if value := d.String(); n < all && name <= last || value == Unset {
			d.Fail("list of settings that is out of order")
		} else {
			values[name] = value
		}
		last = name
	}
	s.settings = newSettings(values)
}
