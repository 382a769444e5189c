//go:build redis

package redis

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm/spec"
)

const (
	// future is the time of the generated IDs, in milliseconds. IDs that XADD chooses count on from
	// there, so they are the same on both servers.
	future = 9_000_000_000_000
	// longIdle is an idle time that no test run reaches, in milliseconds.
	longIdle = 1_000_000_000
)

// A streamGenerator draws stream commands with their options in any order. Some have invalid arguments.
type streamGenerator struct {
	drawer
	last int // the newest ID, after future
}

func (g *streamGenerator) oneOf(choices string) string { return g.pick(strings.Split(choices, "|")...) }

// options returns some of the options in any order, and sometimes one twice.
func (g *streamGenerator) options(all ...string) string {
	var some []string
	for _, option := range all {
		if g.IntN(3) == 0 {
			some = append(some, option)
		}
	}
	if g.IntN(30) == 0 {
		some = append(some, g.pick(all...))
	}
	return g.shuffled(some...)
}

func (g *streamGenerator) shuffled(parts ...string) string {
	g.Shuffle(len(parts), func(i, j int) { parts[i], parts[j] = parts[j], parts[i] })
	return strings.Join(parts, " ")
}

// id draws an ID that is, or was, probably there.
func (g *streamGenerator) id() string {
	return itoa(future+max(0, g.last+1-g.IntN(14))) + g.oneOf("-0|-0|-0|-1|")
}

func (g *streamGenerator) ids() string {
	var ids []string
	for range 1 + g.IntN(5) {
		ids = append(ids, g.id())
	}
	return strings.Join(ids, " ")
}

func (g *streamGenerator) countedIDs() string {
	ids := g.ids()
	return fmt.Sprintf("IDS %d %s", len(strings.Fields(ids)), ids)
}

func (g *streamGenerator) key() string     { return g.oneOf("s|s|s|s|s|s|t|t|none|text") }
func (g *streamGenerator) count() string   { return "COUNT " + g.oneOf("1|1|2|3|7|0|-1") }
func (g *streamGenerator) refs() string    { return g.oneOf("KEEPREF|DELREF|ACKED|ACKED") }
func (g *streamGenerator) minIdle() string { return g.pick("0", "0", "0", itoa(longIdle*3/2)) }
func (g *streamGenerator) message() string { return g.oneOf("p|q") + " " + itoa(g.IntN(5)) }

func (g *streamGenerator) bound(open string) string { return g.pick(open, open, g.id(), "("+g.id()) }

// threshold draws the arguments of a trim, apart from the references.
func (g *streamGenerator) threshold() []string {
	sign := g.oneOf("|=|~")
	parts := []string{g.pick(fmt.Sprintf("MAXLEN %s %d", sign, g.IntN(20)), "MINID "+sign+" "+g.id())}
	if sign == "~" && g.IntN(2) == 0 || g.IntN(20) == 0 {
		parts = append(parts, "LIMIT "+itoa(g.IntN(20)))
	}
	return parts
}

func (g *streamGenerator) add() string {
	parts := []string{g.options("NOMKSTREAM", g.refs())}
	if g.IntN(8) == 0 {
		parts = append(parts, g.threshold()...)
	}
	id := "*"
	if g.IntN(4) == 0 {
		parts = append(parts, g.pick("IDMP "+g.message(), "IDMPAUTO "+g.oneOf("p|q")))
	} else if g.IntN(10) > 0 {
		g.last++
		id = itoa(future+g.last) + g.oneOf("-0|-*|")
	}
	return fmt.Sprintf("XADD %s %s %s %s", g.key(), g.shuffled(parts...), id, g.oneOf("f v|f w|f v g w|g w f v"))
}

// streams draws the end of XREAD or XREADGROUP.
func (g *streamGenerator) streams(ids ...string) string {
	if g.IntN(4) == 0 {
		return fmt.Sprintf("STREAMS %s %s %s %s", g.key(), g.key(), g.pick(ids...), g.pick(ids...))
	}
	return fmt.Sprintf("STREAMS %s %s", g.key(), g.pick(ids...))
}

func (g *streamGenerator) line() string {
	key := g.key()
	group := key + " " + g.oneOf("g|g|g|h")
	consumer := group + " " + g.oneOf("a|b|c")
	start := g.pick("0", "$", g.id(), g.id())
	read := "ENTRIESREAD " + itoa(g.IntN(30)-1)
	join := func(parts ...string) string { return strings.Join(parts, " ") }
	switch g.IntN(40) {
	case 0:
		return join(g.oneOf("XLEN|XINFO STREAM"), key)
	case 1:
		return join("XRANGE", key, g.bound("-"), g.bound("+"), g.options(g.count()))
	case 2:
		return join("XREVRANGE", key, g.bound("+"), g.bound("-"), g.options(g.count()))
	case 3:
		return join("XREAD", g.options(g.count(), "BLOCK 0"), g.streams("$", "+", "0", g.id()))
	case 4:
		return g.pick(join("XDEL", key, g.id(), g.id()), join("XDELEX", key, g.shuffled(g.options(g.refs()), g.countedIDs())))
	case 5:
		return join("XTRIM", key, g.shuffled(append(g.threshold(), g.pick("", g.refs()))...))
	case 6:
		return join("XACK", group, g.ids())
	case 7:
		return join("XACKDEL", group, g.shuffled(g.pick("", g.refs(), g.refs()), g.countedIDs()))
	case 8, 9:
		return join("XNACK", group, g.oneOf("SILENT|FAIL|FATAL"), g.shuffled(g.countedIDs(), g.options("FORCE"), g.options("RETRYCOUNT "+itoa(g.IntN(5)))))
	case 10:
		return join("XGROUP CREATE", group, start, g.options("MKSTREAM", read))
	case 11:
		return join("XGROUP SETID", group, start, g.options(read))
	case 12:
		return g.pick("XGROUP CREATECONSUMER "+consumer, "XGROUP DELCONSUMER "+consumer, "XGROUP DELCONSUMER "+consumer, "XGROUP DESTROY "+group)
	case 13:
		return join("XPENDING", group, g.pick("", join(g.options("IDLE "+g.minIdle()), g.bound("-"), g.bound("+"), itoa(g.IntN(20)-1), g.options("a"))))
	case 14, 15:
		return join("XCLAIM", consumer, g.minIdle(), g.ids(), g.options(
			"FORCE", "JUSTID", "RETRYCOUNT "+itoa(g.IntN(5)), "LASTID "+g.id(), "IDLE "+itoa(g.IntN(3)*longIdle), "TIME "+itoa(g.IntN(3)*longIdle)))
	case 16:
		return join("XAUTOCLAIM", consumer, g.minIdle(), g.bound("-"), g.options(g.count(), "JUSTID"))
	case 17, 18, 19:
		return join("XINFO GROUPS", key)
	case 20:
		return join("XINFO CONSUMERS", group)
	case 21, 22:
		return join("XINFO STREAM", key, "FULL", g.options(g.count()))
	case 23:
		return g.pick(join("XSETID", key, g.pick(g.id(), itoa(future+g.last)), g.options("ENTRIESADDED "+itoa(g.IntN(60)), "MAXDELETEDID "+g.id())),
			join("XCFGSET", key, g.options("IDMP-DURATION "+g.oneOf("1|100|86400"), "IDMP-MAXSIZE "+g.oneOf("1|3|100"))))
	case 24:
		return join("XIDMPRECORD", key, g.message(), g.id())
	case 25, 26, 27, 28, 29, 30:
		reader := join("GROUP", g.oneOf("g|g|g|h"), g.oneOf("a|b|c"))
		return join("XREADGROUP", g.shuffled(reader, g.pick("", g.count(), g.count()), g.options("NOACK", "BLOCK 0"), g.options("CLAIM "+g.minIdle())),
			g.streams(">", ">", ">", "0", g.id()))
	}
	return g.add()
}

// oddWords are what a command is spoiled with.
var oddWords = append(strings.Fields(`x 0 -1 1 1.5 - + $ > * ( ~ = 0-0 1- -* (0-0 (- (+ 9223372036854775807 -9223372036854775808
	9223372036854775808 18446744073709551615-18446744073709551615 (18446744073709551615-18446744073709551615 COUNT BLOCK CLAIM NOACK GROUP
	STREAMS IDS IDLE FORCE LIMIT MAXLEN MINID ACKED DELREF IDMP IDMPAUTO MKSTREAM ENTRIESREAD RETRYCOUNT FULL`), "", " 1", "1- +1", "1--0")

// spoil drops, swaps, inserts or replaces an argument.
func (g *streamGenerator) spoil(words []string, first int) []string {
	if len(words) == first {
		return words
	}
	i, j := first+g.IntN(len(words)-first), first+g.IntN(len(words)-first)
	switch g.IntN(6) {
	case 0:
		return slices.Delete(words, i, i+1)
	case 1:
		words[i], words[j] = words[j], words[i]
	case 2:
		return slices.Insert(words, i+1, g.pick(oddWords...))
	case 3:
		words[i] = strings.ToLower(words[i])
	default:
		words[i] = g.pick(oddWords...)
	}
	return words
}

// command draws a command that has the right arity, which a node checks before the state sees it.
func (g *streamGenerator) command() (row *spec.Row, words []string) {
	for {
		words = strings.Fields(g.line())
		first := 1
		if row = spec.Lookup(words[0]); row.Flags&spec.Container != 0 {
			row, first = spec.Lookup(words[0]+"|"+words[1]), 2
		}
		for g.IntN(5) == 0 {
			words = g.spoil(words, first)
		}
		if row.ArityOK(len(words)) && !needsClock(words) && !claimsAfterHistory(words) {
			return row, words
		}
	}
}

// needsClock reports whether a command has an idle time so short that its reply depends on the test's speed.
func needsClock(words []string) bool {
	for i := 1; i < len(words); i++ {
		idle := strings.EqualFold(words[i-1], "IDLE") || strings.EqualFold(words[i-1], "CLAIM") || i == 4 && strings.HasSuffix(words[0], "CLAIM")
		if ms, _ := strconv.Atoi(words[i]); idle && 0 < ms && ms < longIdle {
			return true
		}
	}
	return false
}

// claimsAfterHistory reports whether a command may hit a bug of Redis 8.8.0, which claims nothing in a
// stream that follows one whose history is read.
func claimsAfterHistory(words []string) bool {
	n, streams := len(words), slices.IndexFunc(words, func(w string) bool { return strings.EqualFold(w, "STREAMS") })
	return words[0] == "XREADGROUP" && has(words, "CLAIM") && n-streams > 3 && words[n-2] != ">"
}
