//go:build redis

package redis

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// This file has all that the comparisons with Redis let pass. Each allowance quotes docs/commands.md.

const (
	saysOrder    = "Where Redis promises no order"
	saysRandom   = "pick other elements than Redis would"
	saysCursor   = "cursors and pages of SCAN, HSCAN, SSCAN and ZSCAN"
	saysClock    = "Times come from the leader's clock"
	saysDump     = "**DUMP** and FUNCTION DUMP write the oldest format that holds the value"
	saysObject   = "**OBJECT ENCODING** depends only on the current value"
	saysUsage    = "OBJECT IDLETIME is 0, REFCOUNT is 1, and MEMORY USAGE is trivet's own estimate"
	saysRadix    = "The radix tree figures of XINFO STREAM"
	saysPFCount  = "**PFCOUNT** does not cache its result in the value"
	saysLag      = "**XINFO** never reports a negative lag"
	saysClaims   = "deliveries of one millisecond may be claimed in another order"
	saysExpired  = "An `expired` event comes shortly after the deadline"
	saysMiss     = "key-miss events may differ in order and number, and also in their keys if it fails"
	saysScores   = "-0 is stored as 0, and ZSCAN shows the fewest digits. Where two such texts mean the same number, the last digit may differ"
	saysDistance = "**STOREDIST** stores the same distance on every machine"
	saysErrors   = "may quote more or less of an argument that is long or has a zero byte, and describe a script's syntax error in other words"
	saysGeoName  = "Those of GEOSEARCH name the command in upper case"
	saysBitField = "if BITFIELD extends a string without setting a field"
	saysDigest   = "**SET** with GET and a malformed digest returns one error"
	saysServer   = "Replies that describe the server or a connection have Redis's type and trivet's content"
	saysSnapshot = "take a snapshot on one node"
	saysWait     = "**WAIT** and **WAITAOF** return immediately for up to a majority"
	saysDebug    = "SCRIPT DEBUG accepts only NO"
	saysRewrite  = "CONFIG REWRITE succeeds and does nothing"
	saysFilters  = "It and KILL take the filters of Valkey 9"
	saysLogs     = "The slow log keeps up to 10,000 entries, and the ACL log 1,000"
	saysSaturate = "**BITFIELD** saturates a number near"
	saysHuge     = "a float outside the range of a double is returned as a string"
	saysIndex    = "take an index beyond 32 bits for out of range"
	saysSwap     = "Clients are told to flush their caches at SWAPDB"
	saysCluster  = "**CLUSTER** shows one shard with all slots"
	saysAlpha    = "**SORT ALPHA** compares bytes, also after a zero byte"
	saysReads    = "READONLY means LOCAL"
	saysReplica  = "**REPLICAOF** applies to the whole cluster"
	saysTrim     = "may differ once a part of one of Redis's nodes"
)

// An allowance lets the replies of some commands differ.
type allowance struct {
	says     string
	commands string
	alike    func(difference) bool
}

var allowances = []allowance{
	{saysOrder, "KEYS SMEMBERS SINTER SUNION SDIFF SPOP SRANDMEMBER HKEYS HVALS PUBSUB|CHANNELS PUBSUB|SHARDCHANNELS ACL|CAT COMMAND|LIST FUNCTION|LIST", inAnyOrder(1)},
	{saysOrder, "HGETALL CONFIG|GET", inAnyOrder(2)},
	{saysOrder, "SORT SORT_RO", func(d difference) bool { return sortsFreely(d.args) && len(d.theirs.Elems) == len(d.ours.Elems) }},
	{saysAlpha, "SORT SORT_RO", sameUpToZeroBytes},
	{saysOrder, geoSearches, sameButForTies},
	{saysRandom, "RANDOMKEY SPOP SRANDMEMBER HRANDFIELD ZRANDMEMBER ACL|GENPASS", sameSample},
	{saysCursor, "SCAN SSCAN HSCAN ZSCAN", samePage},
	{saysClock, "TTL EXPIRETIME HTTL HEXPIRETIME", sameTimes(time.Second)},
	{saysClock, "PTTL PEXPIRETIME HPTTL HPEXPIRETIME", sameTimes(time.Millisecond)},
	{saysClock, "XINFO|STREAM XINFO|CONSUMERS XPENDING XREADGROUP", sameStream()},
	{saysRadix, "XINFO|STREAM", sameStream("radix-tree-keys", "radix-tree-nodes")},
	{saysLag, "XINFO|STREAM XINFO|GROUPS", sameButNegativeLag},
	{saysClaims, "XREADGROUP", sameClaims},
	{saysTrim, "XTRIM", trimsOneMoreNode},
	{saysHuge, "INCREX", func(d difference) bool {
		return len(d.ours.Elems) > 0 && slices.EqualFunc(d.theirs.Elems, d.ours.Elems, func(a, b resp.Value) bool {
			return equal(a, b) || a.Kind == resp.BigNumber && a.Str == b.Str
		})
	}},
	{saysDump, "DUMP FUNCTION|DUMP", anyContent},
	{saysObject, "OBJECT|ENCODING", anyContent},
	{saysUsage, "OBJECT|IDLETIME OBJECT|REFCOUNT MEMORY|USAGE", anyContent},
	{saysSnapshot, "BGSAVE BGREWRITEAOF", anyContent},
	{saysWait, "WAIT WAITAOF", anyContent},
	{saysServer, `HELP HELLO INFO ROLE TIME LASTSAVE LOLWUT MODULE|LIST CLIENT|ID CLIENT|INFO CLIENT|LIST ACL|LOG ACL|CAT COMMAND COMMAND|COUNT
		COMMAND|INFO COMMAND|DOCS COMMAND|LIST SLOWLOG|GET SLOWLOG|LEN LATENCY|DOCTOR LATENCY|HISTOGRAM LATENCY|LATEST LATENCY|RESET MEMORY|DOCTOR
		MEMORY|MALLOC-STATS MEMORY|STATS`, anyContent},
}

// errorAllowances apply if a reply is an error, or if the types differ.
var errorAllowances = []allowance{
	{saysSnapshot, "SAVE BGSAVE BGREWRITEAOF", func(d difference) bool { return !has(d.args, "X") }}, // either may be busy with the last one
	{saysDebug, "SCRIPT|DEBUG", func(d difference) bool { return has(d.args, "YES", "SYNC") && d.ours.IsError() }},
	{saysGeoName, "GEOSEARCH GEOSEARCHSTORE", func(d difference) bool {
		return d.ours.IsError() && d.ours.Str == strings.Replace(d.theirs.Str, d.args[0], nameOf(d.args), 1)
	}},
	{saysRewrite, "CONFIG|REWRITE", func(d difference) bool { return equal(d.ours, resp.OK) }},
	{saysLogs, "CONFIG|SET", func(d difference) bool {
		a, _, _ := strings.Cut(d.theirs.Str, "log-max-len') - argument must be between 0 and ")
		b, _, found := strings.Cut(d.ours.Str, "log-max-len') - argument must be between 0 and ")
		return found && a == b
	}},
	{saysFilters, "CLIENT|LIST", func(d difference) bool { return d.theirs.IsError() && d.ours.IsError() && len(d.args) > 4 }},
}

// notGenerated has the commands that a Redis without a cluster refuses, and those of replication_test.go.
var notGenerated = map[string]string{
	"CLUSTER": saysCluster, "ASKING": saysCluster, "READONLY": saysReads, "READWRITE": saysReads,
	"REPLICAOF": saysReplica, "SLAVEOF": saysReplica, "REPLCONF": saysReplica, "PSYNC": saysReplica, "SYNC": saysReplica,
}

func TestAllowancesAreDocumented(t *testing.T) {
	manual, err := os.ReadFile("../../docs/commands.md")
	if err != nil {
		t.Fatal(err)
	}
	quotes := []string{saysPFCount, saysExpired, saysMiss, saysSwap, saysSaturate, saysIndex, saysBitField, saysDigest, saysScores, saysDistance, saysErrors}
	for _, a := range slices.Concat(allowances, errorAllowances) {
		quotes = append(quotes, a.says)
	}
	for _, says := range notGenerated {
		quotes = append(quotes, says)
	}
	words := strings.Join(strings.Fields(string(manual)), " ")
	for _, quote := range quotes {
		if !strings.Contains(words, quote) {
			t.Errorf("docs/commands.md does not say %q", quote)
		}
	}
}

// A difference is a command whose replies are not equal.
type difference struct {
	args         []string
	theirs, ours resp.Value
	probed       resp.Value    // what Redis answered to the probe of the command
	skew         time.Duration // the most by which the sides can have run a command apart
}

// allowed returns what the manual says about the difference, or "".
func (d difference) allowed() string {
	name := nameOf(d.args)
	if d.theirs.IsError() && d.ours.IsError() && quotesOtherwise(d.theirs.Str, d.ours.Str) {
		return saysErrors
	}
	if row := spec.Lookup(name); row != nil && (row.Group == spec.SortedSet || row.Group == spec.Geo || name == "EVAL") {
		if d.theirs, d.ours = plainScores(d.theirs, name == "ZSCAN"), plainScores(d.ours, name == "ZSCAN"); equal(d.theirs, d.ours) {
			return saysScores
		}
	}
	table := allowances
	if d.theirs.IsError() || d.theirs.Kind != d.ours.Kind {
		table = errorAllowances
	}
	if strings.HasSuffix(name, "|HELP") {
		name = "HELP"
	}
	for _, a := range table {
		if slices.Contains(strings.Fields(a.commands), name) && a.alike(d) {
			return a.says
		}
	}
	return ""
}

// cleanup returns commands that remove what a command may have left different.
func cleanup(name string, args []string) [][]string {
	switch {
	case name == "SPOP" && len(args) > 1, // saysRandom
		name == "PFCOUNT" && len(args) == 2: // saysPFCount
		return [][]string{{"DEL", args[1]}}
	case name == "GEOSEARCHSTORE" && has(args, "COUNT", "STOREDIST"): // saysOrder, saysDistance
		return [][]string{{"DEL", args[1]}}
	case name == "SORT" && (sortsFreely(args) || has(args, "ALPHA")), // saysOrder, saysAlpha
		strings.HasPrefix(name, "GEORADIUS") && has(args, "COUNT", "STOREDIST"): // saysOrder, saysDistance
		for i := len(args) - 2; i > 1; i-- {
			if has(args[i:i+1], "STORE", "STOREDIST") {
				return [][]string{{"DEL", args[i+1]}}
			}
		}
	case name == "MSETEX" && has(args, "EXAT", "PXAT"): // saysExpired: both count an expired key until they remove it
		return [][]string{append([]string{"DEL"}, args...)}
	}
	return nil
}

// touchesMore reports whether a command may count as a change only in trivet: saysSwap, saysBitField.
func touchesMore(args []string) bool {
	return has(args[:1], "SWAPDB") || has(args[:1], "BITFIELD") && has(args, "FAIL")
}

// answeredTwice reports whether Redis may send two replies: saysDigest.
func answeredTwice(args []string) bool {
	for i := 1; i < len(args); i++ {
		if has(args[i-1:i], "IFDEQ", "IFDNE") && len(args[i]) != 16 && has(args, "GET") {
			return true
		}
	}
	return false
}

// steadyEvents removes the events of expiry (saysExpired). It removes misses too, unless they are of
// a single command that has succeeded: those come first, in order and once each (saysMiss).
func steadyEvents(events []string, withMisses bool) []string {
	var misses, others []string
	for _, event := range events {
		is := func(name string) bool {
			return strings.HasSuffix(event, " "+name) || strings.Contains(event, "__:"+name+" ")
		}
		if is("keymiss") && withMisses {
			misses = append(misses, event)
		} else if !is("keymiss") && !is("expired") {
			others = append(others, event)
		}
	}
	slices.Sort(misses)
	return append(slices.Compact(misses), others...)
}

// sortsFreely reports whether SORT may meet equal weights with ALPHA, or take a set unsorted.
func sortsFreely(args []string) bool {
	for i := 2; i < len(args)-1; i++ {
		if strings.EqualFold(args[i], "BY") && (has(args, "ALPHA") || !strings.Contains(args[i+1], "*")) {
			return true
		}
	}
	return false
}

// quotesOtherwise reports whether two errors differ as saysErrors allows.
func quotesOtherwise(theirs, ours string) bool {
	const syntax = "ERR Error compiling "
	start, _, zero := strings.Cut(ours, "\x00")
	return (zero || len(ours) > 80) && strings.HasPrefix(theirs, start) || strings.HasPrefix(theirs, syntax) && strings.HasPrefix(ours, syntax)
}

// overflows reports whether a number may overflow in Redis: saysSaturate and saysIndex.
func overflows(args []string) bool {
	return has(args[:1], "BITFIELD") && has(args, "-9223372036854775808") && has(args, "SAT") ||
		has(args[:1], "LSET", "LINDEX") && has(args, "9223372036854775807", "-9223372036854775808")
}

// unordered reports whether a command asks for a range of members whose scores may differ, or may
// give a key for such ranges a score other than 0: saysOrder.
func unordered(args []string) bool {
	name, key := nameOf(args), args[min(1, len(args)-1)]
	switch forRanges := strings.HasPrefix(key, "Z:"); {
	case name == "ZADD" && forRanges:
		for i := 2; i < len(args); i += 2 {
			if args[i] != "0" {
				return true
			}
		}
	case name == "ZRANGESTORE":
		return forRanges || has(args, "BYLEX") && !strings.HasPrefix(args[min(2, len(args)-1)], "Z:")
	case name[0] == 'Z' && (strings.Contains(name, "LEX") || has(args, "BYLEX")):
		return !forRanges
	}
	return false
}

// plainScores returns a reply with 0 for -0, and one text for each long fraction, or for every number.
func plainScores(v resp.Value, shorten bool) resp.Value {
	long := len(v.Str) > 16 && strings.Contains(v.Str, ".")
	if f, err := strconv.ParseFloat(v.Str, 64); v.Kind == resp.Bulk && err == nil && (shorten || long || v.Str == "-0") {
		return resp.Str(strconv.FormatFloat(max(f, 0)+min(f, 0), 'f', -1, 64))
	}
	if f := v.Float(); v.Kind == resp.Double && (long || f == 0) {
		return resp.Float(max(f, 0) + min(f, 0))
	}
	v.Elems = slices.Clone(v.Elems)
	for i, elem := range v.Elems {
		v.Elems[i] = plainScores(elem, shorten)
	}
	return v
}

// sameUpToZeroBytes compares the elements of SORT ALPHA as C strings, as Redis does to sort them.
func sameUpToZeroBytes(d difference) bool {
	return has(d.args, "ALPHA") && d.theirs.Kind == resp.Array && slices.EqualFunc(d.theirs.Elems, d.ours.Elems, func(a, b resp.Value) bool {
		a.Str, _, _ = strings.Cut(a.Str, "\x00")
		b.Str, _, _ = strings.Cut(b.Str, "\x00")
		return equal(a, b)
	})
}

func anyContent(difference) bool { return true }

func text(v resp.Value) string { return string(v.Append(nil, resp.RESP3)) }

// sorted returns the elements of a reply in groups of a width, in order.
func sorted(v resp.Value, width int) (all []string) {
	for group := range slices.Chunk(v.Elems, width) {
		all = append(all, text(resp.List(group...)))
	}
	slices.Sort(all)
	return all
}

func inAnyOrder(width int) func(difference) bool {
	return func(d difference) bool {
		return len(d.theirs.Elems) > 0 && slices.Equal(sorted(d.theirs, width), sorted(d.ours, width))
	}
}

// sameSample wants as many elements, and the same ones if the command asks for more than there can be.
func sameSample(d difference) bool {
	if len(d.args) > 2 {
		if n, _ := strconv.Atoi(d.args[2]); n >= 1000 {
			return inAnyOrder(1)(d)
		}
	}
	return len(d.theirs.Elems) == len(d.ours.Elems)
}

// samePage wants the same elements if both sides have scanned all.
func samePage(d difference) bool {
	cursor := d.args[2%len(d.args)]
	if nameOf(d.args) == "SCAN" {
		cursor = d.args[1]
	}
	if cursor != "0" || d.theirs.Elems[0].Str != "0" || d.ours.Elems[0].Str != "0" {
		return true
	}
	return slices.Equal(sorted(d.theirs.Elems[1], 1), sorted(d.ours.Elems[1], 1))
}

// near reports whether two numbers can be the same time. Negative ones are codes.
func (d difference) near(a, b resp.Value, unit time.Duration) bool {
	return a.Kind == resp.Integer && b.Kind == resp.Integer && min(a.Int, b.Int) >= 0 &&
		max(a.Int-b.Int, b.Int-a.Int) <= int64(d.skew/unit)+2
}

func sameTimes(unit time.Duration) func(difference) bool {
	return func(d difference) bool {
		if d.theirs.Kind == resp.Integer {
			return d.near(d.theirs, d.ours, unit)
		}
		return slices.EqualFunc(d.theirs.Elems, d.ours.Elems, func(a, b resp.Value) bool { return equal(a, b) || d.near(a, b, unit) })
	}
}

func sameButNegativeLag(d difference) bool {
	for _, lag := range fieldsNamed(&d.theirs, "lag") {
		lag.Int = max(lag.Int, 0)
	}
	return sameStream("radix-tree-keys", "radix-tree-nodes")(d)
}

// sameClaims compares the replies of XREADGROUP with CLAIM in the order of their IDs.
func sameClaims(d difference) bool {
	var sortEntries func(v resp.Value)
	sortEntries = func(v resp.Value) {
		if len(v.Elems) > 0 && len(v.Elems[0].Elems) == 4 {
			slices.SortFunc(v.Elems, func(a, b resp.Value) int { return strings.Compare(a.Elems[0].Str, b.Elems[0].Str) })
			return
		}
		for _, elem := range v.Elems {
			sortEntries(elem)
		}
	}
	if !has(d.args, "CLAIM") {
		return false
	}
	sortEntries(d.theirs)
	sortEntries(d.ours)
	return sameStream()(d)
}

// sameStream compares replies about streams, except for their times and for some fields.
func sameStream(ignored ...string) func(difference) bool {
	return func(d difference) bool {
		var same func(a, b resp.Value) bool
		same = func(a, b resp.Value) bool {
			if len(a.Elems) == 0 || a.Kind != b.Kind || len(a.Elems) != len(b.Elems) {
				return equal(a, b)
			}
			for i, x := range a.Elems {
				field := a.Elems[max(i-1, 0)].Str
				// A pending entry starts with its ID, and ends with a time and a count.
				pending := i == len(a.Elems)-2 && i <= 2 && strings.Contains(a.Elems[0].Str, "-")
				isTime := pending || slices.Contains([]string{"idle", "inactive", "seen-time", "active-time"}, field)
				if !same(x, b.Elems[i]) && !(isTime && d.near(x, b.Elems[i], time.Millisecond)) && !slices.Contains(ignored, field) {
					return false
				}
			}
			return true
		}
		return same(d.theirs, d.ours)
	}
}
