//go:build pressure && linux

package pressure

import (
	"fmt"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/spec"
)

// A form is how a batch of rounds is sent.
type form string

const (
	plain       form = "one at a time"
	pipelined   form = "pipelined"
	variadic    form = "as arguments of one command"
	transaction form = "in MULTI"
	script      form = "in a script"
	keeping     form = "in a script that keeps the replies"
	returning   form = "in a script that returns the replies"
	feeding     form = "in a script that feeds the first reply to the last command"
)

func (f form) atomic() bool { return f != plain && f != pipelined }

// A step runs a few commands for many rounds, each on another key or element.
type step struct {
	data      int // the index of a shape
	commands  []command
	form      form
	byElement bool // the rounds go through all elements, not only through the keys
	stride    int  // 1, or a prime that scatters the rounds
	rounds    int
	batch     int // rounds in one request or pipeline
	clients   int
	beside    string // a key of besides, or ""
}

func (d dice) step(data int, s *shape) step {
	st := step{data: data, stride: pick(d, 1, 1, 7919), clients: 1}
	st.form = pick(d, plain, pipelined, pipelined, pipelined, variadic, transaction, transaction, script, keeping, returning, returning, feeding, feeding)
	if st.form == plain || d.percent(20) {
		st.clients = d.between(2, 100)
	}
	st.commands = d.commands(s, st.form == feeding)
	if st.form == variadic {
		if st.commands = st.commands[:1]; st.commands[0].variadic == 0 {
			st.form = plain
		}
	}
	if st.byElement = st.form != feeding && d.percent(pick(d, 30, 90)); st.byElement {
		st.rounds = d.portion(s.keys*s.length, s.elementBytes())
	} else {
		st.rounds = d.portion(s.keys, s.length*s.elementBytes())
	}
	if st.form != feeding && d.percent(60) { // few keys are used again and again
		st.rounds = max(st.rounds, st.clients, d.logScale(10, 1000))
	}
	if st.batch = pick(d, st.rounds, st.rounds, st.rounds, st.rounds, d.logScale(1, st.rounds)); st.form == plain {
		st.batch = 1
	}
	if !strings.Contains(string(st.form), "script") { // stay within the limits on the size of a request
		bytes := 0
		for _, c := range st.commands {
			for _, w := range c.words {
				bytes += 200 + w.pad
			}
		}
		st.batch = max(1, min(st.batch, 100*mib/bytes))
	}
	if !st.form.atomic() && slices.ContainsFunc(st.commands, func(c command) bool { return c.Flags&spec.Blocking != 0 }) &&
		slices.ContainsFunc(st.commands, func(c command) bool { return c.Flags&spec.DenyOOM != 0 && c.Group != spec.List }) {
		st.form = transaction // a worker's single write may wait for an operator
	}
	if d.percent(40) {
		st.beside = pick(d, "a slow backup", "a slow backup", "a digest", "a snapshot", "a replica", "a replica", "listeners", "expiring keys", "subscribers", "waiters", "churn")
	}
	return st
}

// commands draws the commands of a round. Only the last may delete the key, since others would find nothing,
// and only if there are many keys.
func (d dice) commands(s *shape, feed bool) (commands []command) {
	key, n := s.prefix+":{k}", pick(d, 1, 1, 2, 2, 3)
	for len(commands) < n {
		first, last := len(commands) == 0, len(commands) == n-1
		// The use comes first, so that one with few commands is as likely as one with many.
		family, use := pick(d, s.families...), pick(d, 0, spec.KeyAccess, spec.KeyUpdate|spec.KeyInsert, spec.KeyUpdate|spec.KeyInsert, spec.KeyDelete)
		if d.percent(30) {
			family = spec.Generic
		}
		if last && !first && s.keys > 10 && d.percent(35) {
			family, use = spec.Generic, spec.KeyDelete
		}
		scan := s.length > 100 && family != spec.Generic && d.percent(25)
		if r := d.row(family, func(r *spec.Row) bool {
			if scan && !feed {
				return r.Memory == spec.Scans
			}
			if feed && first {
				return r.Group != spec.Generic && does(r, spec.KeyAccess) && !strings.Contains(r.Usage, "dest")
			}
			return (use == 0 || does(r, use)) && (last && s.keys > 10 || r.Group != spec.Generic || !does(r, spec.KeyDelete))
		}); r != nil {
			commands = append(commands, d.command(r, s, key))
		}
	}
	// Workers and schedulers put jobs into keys of another type, and producers add new ones.
	if feed || d.percent(20) {
		family := pick(d, kinds...).families[0]
		r := d.row(pick(d, family, family, family, family, family, family, spec.HyperLogLog), func(r *spec.Row) bool {
			return r.Flags&spec.DenyOOM != 0 && r.Flags&spec.Fast != 0 && strings.HasSuffix(r.Usage, "...]") && !strings.HasSuffix(r.Name, "X") || r.Name == "SET"
		})
		add := d.command(r, s, string(r.Group)+pick(d, "", ":{i}"))
		if commands = append(commands, add); !feed && d.percent(50) {
			return []command{add}
		}
	}
	return commands
}

func (st step) String() string {
	var commands []string
	for _, c := range st.commands {
		commands = append(commands, c.String())
	}
	order := "key"
	if st.byElement {
		order = "element"
	}
	if st.stride > 1 {
		order += ", scattered"
	}
	text := fmt.Sprintf("[%s] %s; %d rounds by %s, %d at once, from %d clients", strings.Join(commands, "; "), st.form, st.rounds, order, st.batch, st.clients)
	if st.beside != "" {
		text += ", beside " + st.beside
	}
	return text
}

// span returns how many rounds use one key, and after how many they repeat.
func (st step) span(s *shape) (perKey, all int) {
	if st.byElement {
		return s.length, s.keys * s.length
	}
	return 1, s.keys
}

// request returns the commands for the rounds in [from, to).
func (st step) request(s *shape, from, to int) (commands [][]string) {
	if strings.Contains(string(st.form), "script") {
		return [][]string{words("EVAL", st.script(s), 0, from, to)}
	}
	perKey, all := st.span(s)
	for i := from; i < to; i++ {
		n := i * st.stride % all
		for _, c := range st.commands {
			args := c.in(round{i, n / perKey, n % perKey})
			if st.form == variadic && i > from {
				commands[0] = append(commands[0], args[len(args)-c.variadic:]...)
			} else {
				commands = append(commands, args)
			}
		}
	}
	if st.form == transaction {
		return multi(commands...)
	}
	return commands
}

func (st step) script(s *shape) string {
	const program = `local pads, kept = {}, {} %s
		local function walk(reply, f)
			if type(reply) == 'string' then f(reply) elseif type(reply) == 'table' then for _, x in ipairs(reply) do walk(x, f) end end
		end
		for i = tonumber(ARGV[1]), ARGV[2] - 1 do
			local n = i * %d %% %d local k, e = math.floor(n / %d), n %% %[4]d
			%s
		end
		return %s`
	var pads, body strings.Builder
	for i, c := range st.commands {
		fed := st.form == feeding && i == len(st.commands)-1
		var args []string
		for _, w := range c.words {
			if fed && w.element {
				args = append(args, "x")
				continue
			}
			if args = append(args, w.lua()); w.pad > 0 {
				fmt.Fprintf(&pads, "pads[%d] = string.rep('x', %[1]d) ", w.pad)
			}
		}
		call := "redis.pcall(" + strings.Join(args, ", ") + ")"
		switch {
		case fed:
			call = "walk(first, function(x) " + call + " end)"
		case st.form == feeding && i == 0:
			call = "local first = " + call
		case st.form == keeping || st.form == returning:
			call = "kept[#kept + 1] = " + call
		}
		body.WriteString(call + "; ")
	}
	result := "#kept"
	if st.form == returning {
		result = "kept"
	}
	perKey, all := st.span(s)
	return fmt.Sprintf(program, &pads, st.stride, all, perKey, &body, result)
}

// brings returns the bytes of new data in one request. They are kept until it ends, even if it deletes them again.
func (st step) brings() (bytes int) {
	for _, c := range st.commands[:len(st.commands)-1] { // the last is fed
		for _, w := range c.words {
			bytes += st.batch * w.pad
		}
	}
	return bytes
}

// copiesKey reports whether a command between the first and the last stores what it has read from other keys.
func (st step) copiesKey() bool {
	between := st.commands[min(1, len(st.commands)-1) : len(st.commands)-1]
	return slices.ContainsFunc(between, func(c command) bool {
		return c.Memory == spec.Builds && does(c.Row, spec.KeyOW) && does(c.Row, spec.KeyRO)
	})
}

// removes reports whether the step may use up the data.
func (st step) removes() bool {
	return slices.ContainsFunc(st.commands, func(c command) bool { return does(c.Row, spec.KeyDelete) })
}

// onlyFrees reports whether each request is one command that deletes, and returns none of what it deletes.
func (st step) onlyFrees() bool {
	return !st.form.atomic() && !slices.ContainsFunc(st.commands, func(c command) bool {
		return c.Name == "MOVE" || !does(c.Row, spec.KeyDelete) || does(c.Row, spec.KeyAccess|spec.KeyInsert|spec.KeyUpdate)
	})
}
