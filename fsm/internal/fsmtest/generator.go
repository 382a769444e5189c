package fsmtest

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/lua"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

// A Generator draws commands of all rows. It knows nothing of the rows but
// their row, so a new row is tested as soon as it is in the table.
type Generator struct{ *rand.Rand }

// NewGenerator returns a generator with the test's seed.
func NewGenerator(t testing.TB) *Generator { return &Generator{random.New(t)} }

// Key draws one of a few keys.
func (g *Generator) Key() string { return fmt.Sprintf("key:%d", g.IntN(40)) }

// KeyOf draws a key for a command of a group: mostly one of the few that only
// the group uses, so that values grow and few commands find another kind.
func (g *Generator) KeyOf(group string) string {
	if _, ok := groupWords[group]; ok && g.IntN(8) > 0 {
		return fmt.Sprintf("%s:%d", group, g.IntN(4))
	}
	if group == "generic" && g.IntN(2) == 0 { // values of all kinds
		return fmt.Sprintf("%s:%d", []string{"list", "set", "sorted-set", "hash", "stream"}[g.IntN(5)], g.IntN(4))
	}
	return g.Key()
}

// Row draws a row with any of the flags.
func (g *Generator) Row(flags spec.Flag) *fsm.Command {
	for {
		c := fsm.Commands()[g.IntN(len(fsm.Commands()))]
		flush := strings.HasPrefix(c.Name, "FLUSH") || strings.HasSuffix(c.Name, "|FLUSH")
		if c.Flags&flags != 0 && !OfLink(c) && (!flush || g.IntN(5) == 0) {
			return c
		}
	}
}

// OfLink reports whether a row is for following a primary, which would refuse all other writes, or ends the feed.
// Package link tests those.
func OfLink(c *fsm.Command) bool { return strings.HasPrefix(c.Name, "LINK|") || c.Name == "FEED|OPEN" }

var words = []string{
	"0", "1", "-1", "7", "1000", "1.5", "1e3", "9223372036854775807", "-9223372036854775808",
	"", "text", "longer text with \x00 and \xff in it", "*", "key:1*", "k[e-z]y:?",
}

var options = [][]string{
	{"EX", "1"}, {"PX", "5"}, {"EXAT", "100"}, {"PXAT", "2000"}, {"NX"}, {"XX"}, {"GT"}, {"LT"},
	{"GET"}, {"KEEPTTL"}, {"PERSIST"}, {"COUNT", "3"}, {"MATCH", "*1*"}, {"TYPE", "string"},
	{"ASYNC"}, {"SYNC"},
}

// groupWords and groupOptions are drawn for the commands of a group, as often as
// words and options.
var groupWords = map[string][]string{
	"list": {"LEFT", "RIGHT", "LEFT", "RIGHT", "BEFORE", "AFTER", "a", "b", "c", "2", "-2"},
	"hash": {"a", "b", "c", "d", "e", "2", "-3", "2.5"},
	"set":  {"a", "b", "c", "d", "2", "3", "4", "5", "6"},
	"sorted-set": {
		"2", "3", "-2.5", "1e300", "-0", "inf", "-inf", "(1", "(-inf", "-", "+", "[a", "(text", "[b",
		"a", "b", "c", "d", "MIN", "MAX",
	},
	"bitmap":      {"0", "1", "9", "100", "#3", "-1", "AND", "OR", "XOR", "NOT", "DIFF", "ONE", "u8", "i5"},
	"hyperloglog": {"a", "b", "c", "d", "e"},
	"queue":       {"a", "b", "c", "DELAY", "9"},
	"geo":         {"13.361389", "38.115556", "-1", "a", "b", "c", "m", "km"},
	"stream":      {"*", "*", "*", "99999999-9", "99999999-99", "-", "+", "5-1", "7", "(3", "0-0", "9-*", "f", "v", "$", "MAXLEN", "MINID", "~", "="},
}

var groupOptions = map[string][][]string{
	"list": {{"COUNT", "2"}, {"RANK", "-1"}, {"MAXLEN", "3"}, {"a"}, {"b", "c"}},
	"hash": {{"WITHVALUES"}, {"NOVALUES"}, {"a", "1"}, {"b", "2.5"}, {"c"}},
	"set":  {{"LIMIT", "2"}, {"a"}, {"b", "c"}, {"7", "8"}},
	"sorted-set": {
		{"CH"}, {"INCR"}, {"1", "a"}, {"2.5", "b"}, {"-inf", "c"}, {"WITHSCORES"}, {"WITHSCORE"}, {"REV"},
		{"BYSCORE"}, {"BYLEX"}, {"LIMIT", "1", "2"}, {"LIMIT", "2"}, {"WEIGHTS", "2", "-1"},
		{"AGGREGATE", "MIN"}, {"AGGREGATE", "MAX"}, {"3"}, {"-3", "WITHSCORES"},
	},
	"bitmap":      {{"0", "-1"}, {"3", "9", "BIT"}, {"OVERFLOW", "SAT"}, {"OVERFLOW", "FAIL"}, {"GET", "u8", "3"}, {"SET", "i9", "#2", "300"}, {"INCRBY", "u4", "77", "5"}},
	"hyperloglog": {{"f"}, {"g", "h"}},
	"geo":         {{"CH"}, {"COUNT", "2"}, {"COUNT", "1", "ANY"}, {"DESC"}, {"ASC"}, {"WITHCOORD"}, {"WITHDIST"}, {"STORE", "geo:0"}, {"STOREDIST", "geo:1"}, {"STOREDIST"}, {"15", "37", "d"}},
	"stream":      {{"COUNT", "2"}, {"LIMIT", "1"}, {"f", "v"}, {"7-0"}, {"ENTRIESADDED", "900"}, {"ENTRIESADDED", "901"}, {"ENTRIESADDED", "902"}, {"MAXDELETEDID", "3"}, {"FULL"}},
}

// Tails are drawn half the time for what follows the keys of commands that words
// seldom fit.
var Tails = map[string][][]string{
	"LSET":                 {{"0", "a"}, {"-1", "b"}},
	"LINSERT":              {{"BEFORE", "a", "b"}, {"AFTER", "b", "a"}},
	"LMOVE":                {{"LEFT", "RIGHT"}, {"RIGHT", "LEFT"}},
	"BLMOVE":               {{"LEFT", "RIGHT", "0"}, {"RIGHT", "LEFT", "0.5"}},
	"LMPOP":                {{"LEFT"}, {"RIGHT", "COUNT", "2"}},
	"BLMPOP":               {{"LEFT"}, {"RIGHT", "COUNT", "2"}},
	"ZMPOP":                {{"MIN"}, {"MAX", "COUNT", "2"}},
	"BZMPOP":               {{"MIN"}, {"MAX", "COUNT", "2"}},
	"ZADD":                 {{"1", "a"}, {"2.5", "b", "-1", "c"}, {"GT", "CH", "3", "a"}, {"INCR", "1", "d"}},
	"ZRANGE":               {{"-", "+", "BYLEX"}, {"-inf", "(3", "BYSCORE", "LIMIT", "1", "2"}},
	"ZRANGESTORE":          {{"-", "+", "BYLEX"}, {"+inf", "0", "BYSCORE", "REV"}},
	"ZLEXCOUNT":            {{"-", "+"}, {"[a", "(c"}},
	"ZRANGEBYLEX":          {{"-", "+"}, {"[a", "(c"}},
	"ZREVRANGEBYLEX":       {{"+", "-"}, {"[c", "(a"}},
	"ZREMRANGEBYLEX":       {{"(b", "+"}, {"[a", "(c"}},
	"XADD":                 {{"IDMP", "p", "1", "*", "f", "v"}, {"IDMP", "p", "2", "*", "f", "v"}, {"IDMPAUTO", "q", "MAXLEN", "9", "*", "f", "v"}, {"*", "f", "v"}, {"MAXLEN", "~", "9", "*", "f", "v", "g", "w"}, {"5-*", "f", "v"}, {"NOMKSTREAM", "MINID", "60", "*", "f", ""}},
	"XRANGE":               {{"-", "+"}, {"5", "(90"}},
	"XREVRANGE":            {{"+", "-"}, {"(90-1", "3", "COUNT", "2"}},
	"XREAD":                {{"STREAMS", "a", "0"}, {"COUNT", "1", "STREAMS", "a", "b", "5", "$"}, {"BLOCK", "1", "STREAMS", "a", "7-1"}},
	"XDEL":                 {{"5-0", "5-1"}, {"7", "8", "9", "10", "11", "12"}},
	"XTRIM":                {{"MAXLEN", "4"}, {"MINID", "~", "50", "LIMIT", "2"}},
	"XSETID":               {{"9223372036854775807-9999"}, {"9000000-1"}, {"9223372036854775807-999"}, {"9223372036854775807-999"}, {"9000000", "ENTRIESADDED", "400"}},
	"HEXPIRE":              {{"1", "FIELDS", "2", "a", "b"}, {"100", "GT", "FIELDS", "1", "c"}},
	"HPEXPIRE":             {{"30", "FIELDS", "3", "a", "b", "c"}, {"90", "NX", "FIELDS", "3", "a", "e", "x"}, {"300", "LT", "FIELDS", "2", "d", "e"}},
	"HEXPIREAT":            {{"100", "FIELDS", "2", "a", "b"}, {"1", "XX", "FIELDS", "1", "c"}},
	"HPEXPIREAT":           {{"4102444800000", "FIELDS", "2", "a", "b"}, {"1", "FIELDS", "1", "c"}},
	"HTTL":                 {{"FIELDS", "3", "a", "b", "c"}},
	"HPTTL":                {{"FIELDS", "3", "a", "b", "c"}},
	"HEXPIRETIME":          {{"FIELDS", "3", "a", "b", "c"}},
	"HPEXPIRETIME":         {{"FIELDS", "3", "a", "b", "c"}},
	"HPERSIST":             {{"FIELDS", "3", "a", "b", "c"}, {"FIELDS", "2", "d", "e"}},
	"HGETEX":               {{"FIELDS", "2", "a", "b"}, {"PX", "40", "FIELDS", "3", "a", "b", "c"}, {"PERSIST", "FIELDS", "2", "d", "e"}},
	"HSETEX":               {{"PX", "40", "FIELDS", "2", "a", "1", "b", "2"}, {"FXX", "KEEPTTL", "FIELDS", "1", "c", "x"}, {"FNX", "EX", "1", "FIELDS", "2", "d", "x", "e", ""}},
	"HGETDEL":              {{"FIELDS", "2", "a", "b"}, {"FIELDS", "1", "c"}},
	"SET":                  {{"text", "IFNE", "1"}, {"1", "IFEQ", "text", "GET"}, {"a", "IFDNE", "9555e8555c62dcfd", "PX", "5"}},
	"DELEX":                {{"IFNE", "text"}, {"IFEQ", "1"}, {"IFDNE", "9555e8555c62dcfd"}},
	"DELIFEQ":              {{"text"}, {"1"}},
	"MSETEX":               {{"a"}, {"a", "b"}, {"a", "b", "c"}, {"a", "EX", "1"}},
	"INCREX":               {{"BYINT", "7", "UBOUND", "100"}, {"BYFLOAT", "-0.7", "LBOUND", "-9.5", "SATURATE"}, {"PX", "5", "ENX"}, {"PERSIST"}},
	"SETBIT":               {{"100", "1"}, {"7", "1"}, {"7", "0"}, {"4001", "1"}, {"140001", "1"}},
	"SETRANGE":             {{"3", "text"}, {"20000", "far"}},
	"BITCOUNT":             {{"-5", "-1"}, {"3", "90", "BIT"}},
	"BITFIELD":             {{"INCRBY", "u7", "13", "100", "OVERFLOW", "SAT", "INCRBY", "i33", "#2", "999999999"}, {"SET", "u8", "#9", "66"}, {"GET", "u8", "0"}},
	"PFADD":                {{"a", "b", "c"}, {"d"}, {"1", "2", "3", "4", "5", "6", "7", "8", "9"}},
	"GEOADD":               {{"13.361389", "38.115556", "a", "15.087269", "37.502669", "b"}, {"XX", "CH", "13", "38", "a"}, {"2.35", "48.85", "c"}},
	"GEODIST":              {{"a", "b"}, {"b", "c", "km"}},
	"GEOSEARCH":            {{"FROMLONLAT", "15", "37", "BYRADIUS", "2000", "km"}, {"FROMMEMBER", "a", "BYBOX", "900", "900", "km", "WITHDIST", "WITHHASH"}},
	"GEOSEARCHSTORE":       {{"FROMLONLAT", "15", "37", "BYRADIUS", "2000", "km"}, {"FROMMEMBER", "a", "BYBOX", "900", "900", "km", "STOREDIST"}},
	"GEORADIUS":            {{"15", "37", "500", "km"}, {"15", "37", "5000", "km", "STOREDIST", "geo:2"}, {"15", "37", "300", "mi", "STORE", "geo:3"}},
	"GEORADIUSBYMEMBER":    {{"a", "500", "km"}, {"a", "5000", "km", "STOREDIST", "geo:2"}},
	"ZREVRANGE":            {{"0", "-1"}, {"-3", "5", "WITHSCORES"}},
	"ZREVRANGEBYSCORE":     {{"inf", "(1"}, {"2", "-inf", "WITHSCORES"}},
	"MOVE":                 {{"1"}, {"2"}},
	"RESTORE":              SampleDumps(),
	"SORT":                 {{"ALPHA"}, {"ALPHA", "STORE", "list:1"}, {"BY", "nosort", "LIMIT", "1", "3"}, {"BY", "key:*", "GET", "#", "GET", "hash:*->a", "ALPHA", "DESC"}},
	"SORT_RO":              {{"ALPHA"}, {"BY", "nosort", "DESC"}, {"BY", "key:*", "GET", "#", "GET", "hash:*->a", "ALPHA", "DESC"}},
	"LOAD|BEGIN":           {{"a", "force"}},
	"LOAD|PART":            {{"a", "0", EmptyState(fsm.NewestLevel)}},
	"LOAD|END":             {{"a", "force"}},
	"LOAD|DROP":            {{"a"}},
	"LARGE|BEGIN":          {{"1", "8"}, {"1", "0"}, {"2", "8"}},
	"LARGE|PART":           {{"1", "0", "\x02\x08INCR"}, {"1", "6", "\x02n"}, {"2", "0", "\x02\x08INCR\x02n"}},
	"LARGE|RUN":            {{"1", "0", ""}, {"2", "0", fsm.LargeAtomic}},
	"FEED|KEEP":            {{""}},
	"TX|SETBACK":           {{"7", "1"}, {"0", "0"}}, // neither moves the time, on which the other commands depend
	"TX|LEVEL":             {{"0"}, {"1"}, {"x"}},
	"TX|POP":               {{"1", "LPOP", "list:0"}, {"2", "RPOP", "list:1", "3"}, {"3", "BLPOP", "list:2", "list:0", "0"}, {"4", "ZPOPMAX", "sorted-set:0", "2"}, {"1", "BZMPOP", "0", "1", "sorted-set:1", "MIN"}},
	"TX|DELIVEREDRUNS":     {{"1", "1"}, {"2", "4"}},
	"TX|DELIVERED":         {{"1"}, {"2", "3"}},
	"TX|BROKEOFF":          {{"1", "1"}, {"2", "1", "2", "3", "4"}, {"1", "3", "4"}},
	"TX|UNDELIVERED":       {{"1"}, {"1", "2", "3", "4"}, {"3", "4"}},
	"TX|LOST":              {{fmt.Sprint(Origin.ID), fmt.Sprint(Origin.Life)}, {"7", "1"}},
	"SCRIPT|SHOW":          {{"SHOW", lua.Sum(GeneratedScripts[0])}, {"SHOW", lua.Sum(GeneratedScripts[1])}, {"SHOW", lua.Sum(GeneratedScripts[2])}},
	"SIMPLEDB|HMSET":       {{string(resp.Dict(resp.Str("a"), resp.Int(1)).AppendPlain(nil))}},
	"SIMPLEDB|ADD":         {{"1970-01-01 00:00:00", "a"}, {"2026-01-01 10:00:00.5", "b"}},
	"SIMPLEDB|READ":        {{"1980-01-01 00:00:00"}, {"2030-01-01 00:00:00"}},
	"SWAPDB":               {{"0", "1"}, {"0", "2"}, {"2", "1"}},
	"QUEUE|ADD":            {{"a"}, {"b", "DELAY", "9"}, {"c", "ID", "7", "WINDOW", "30"}, {"d", "ID", "8", "DELAY", "50"}},
	"QUEUE|TAKE":           {{"LEASE", "9"}, {"LEASE", "40", "COUNT", "3", "MAXTRIES", "2"}, {"LEASE", "900", "BLOCK", "1"}},
	"QUEUE|PEEK":           {{"TAKEN"}, {"DELAYED", "COUNT", "3"}, {"TAKEN", "OFFSET", "1"}},
	"GEORADIUS_RO":         {{"15", "37", "500", "km"}, {"15", "37", "5000", "km", "WITHDIST"}},
	"GEORADIUSBYMEMBER_RO": {{"a", "500", "km"}, {"b", "5000", "km", "WITHCOORD", "DESC"}},
	"SETTINGS|DISK":        {{"1000000000000", "1"}},
	"SETTINGS|SET":         {{"maxmemory", "30000"}, {"maxmemory", fsm.Unset}, {"maxmemory", fsm.Unset}, {"maxmemory", fsm.Unset}, {"maxmemory-flag", "90000"}, {"maxmemory-flag", "0"}, {"maxmemory-flag", "0"}, {"notify-keyspace-events", "AKEmn"}, {"notify-keyspace-events", "AocKSTIV"}, {"notify-keyspace-events", ""}},
}

// OnlyTails are rows that take no other arguments: those would stop the node.
var OnlyTails = map[string]bool{"TX|LEVEL": true}

// Word draws a word for a command of a group.
func (g *Generator) Word(group string) string {
	if own := groupWords[group]; len(own) > 0 && g.IntN(2) == 0 {
		return own[g.IntN(len(own))]
	}
	return words[g.IntN(len(words))]
}

// option draws an option for a command of a group.
func (g *Generator) option(group string) []string {
	if own := groupOptions[group]; len(own) > 0 && g.IntN(2) == 0 {
		return own[g.IntN(len(own))]
	}
	return options[g.IntN(len(options))]
}

// TypedValues are values of the classic dialect in canonical encoding.
var TypedValues = []resp.Value{
	resp.Int(5), resp.Int(-1), resp.Nil, resp.List(), resp.Strs("a", "b"),
	resp.Dict(resp.Str("k"), resp.List(resp.Int(1), resp.Nil)), resp.Str("bulk"),
}

// Args draws arguments that fit the arity: keys where keys belong, and words
// or options elsewhere.
func (g *Generator) Args(c *fsm.Command) (Args [][]byte, typed []bool) {
	all := []string{c.Name}
	n := c.Arity
	if n < 0 {
		n = -n
		if last := c.Keys.Last; last < 0 { // keys to the end
			n += g.IntN(4)
		}
	}
	switch at := c.CountAt(); {
	case at > 0:
		count := 1 + g.IntN(3)
		all = append(all, make([]string, at+count)...)
		all[at-1], all[at] = "1", fmt.Sprint(count)
		all[0] = c.Name
		if c.Group == "scripting" {
			all[at-1] = g.script(c)
		}
	case c.Keys.Last > 0 && Tails[c.Name] != nil:
		all = append(all, make([]string, c.Keys.Last)...)
	}
	if tail := Tails[c.Name]; tail != nil && (g.IntN(2) == 0 || OnlyTails[c.Name]) {
		all = append(all, tail[g.IntN(len(tail))]...)
	}
	for len(all) < n {
		all = append(all, g.Word(string(c.Group)))
	}
	if c.Arity < 0 && c.Keys.Last >= 0 && (groupTails[c.Name] == nil || g.IntN(4) == 0) {
		for range g.IntN(3) {
			all = append(all, g.option(string(c.Group))...)
		}
	}
	if c.Arity < 0 && c.Keys.Last > 0 && g.IntN(25) == 0 { // for large values
		for range g.IntN(400) {
			all = append(all, fmt.Sprint(g.IntN(1000)))
		}
	}
	for _, at := range c.KeysOf(Bulks(all...)) {
		all[at] = g.KeyOf(string(c.Group))
	}
	if c.Flags&spec.Typed != 0 {
		typed = make([]bool, len(all))
		isKey := map[int]bool{}
		for _, at := range c.Keys.Of(len(all)) {
			isKey[at] = true
		}
		for i := 1; i < len(all); i++ {
			if !isKey[i] && g.IntN(2) == 0 {
				all[i] = string(TypedValues[g.IntN(len(TypedValues))].Append(nil, resp.Canonical))
				typed[i] = true
			}
		}
	}
	return Bulks(all...), typed
}

// Fill runs n random commands on m.
func (g *Generator) Fill(m *Machine, n int) {
	for range n {
		c := g.Row(spec.Read | spec.Write)
		args, typed := g.Args(c)
		m.Write(m.State.Now()+int64(g.IntN(20)), g.IntN(3), c, args, typed)
	}
}

// EmptyState is what a state without keys is encoded as.
func EmptyState(level uint64) string {
	var b bytes.Buffer
	fsm.NewStateAt(level).Freeze().Encode(&b) // to a buffer, where nothing can fail
	return b.String()
}
