package fsm

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/transcript"
)

// silent lists the Write rows that tell of nothing, and why.
var silent = map[string]string{
	"FLUSHDB":          "Redis is silent too",
	"FLUSHALL":         "Redis is silent too",
	"FLUSH":            "Redis is silent too",
	"CLASSIC|FLUSH":    "it is FLUSHDB",
	"SWAPDB":           "Redis is silent too",
	"XACK":             "Redis is silent too",
	"XNACK":            "Redis is silent too",
	"XCFGSET":          "Redis is silent too",
	"XIDMPRECORD":      "Redis is silent too",
	"FUNCTION|LOAD":    "no key is concerned",
	"FUNCTION|DELETE":  "no key is concerned",
	"FUNCTION|FLUSH":   "no key is concerned",
	"FUNCTION|RESTORE": "no key is concerned",
	"SCRIPT|KEEP":      "no key is concerned",
	"TX|WATCH":         "it changes nothing",
	"LOAD|BEGIN":       "nothing is seen of it yet",
	"LOAD|PART":        "nothing is seen of it yet",
	"LOAD|DROP":        "nothing was seen of it",
	"LOAD|END":         "like FLUSHALL, it is about no single key",
	"TX|SELECT":        "it changes nothing",
	"TX|WOKEN":         "it changes nothing",
	"TX|AS":            "its command tells",
	"TX|POP":           "its command tells",
	"TX|DELIVERED":     "it changes no key",
	"TX|UNDELIVERED":   "it tells of a push, see TestUndelivered",
	"TX|LOST":          "the same",
	"TX|ADMIT":         "it changes nothing",
	"TX|LEVEL":         "it changes no key",
	"LARGE|BEGIN":      "nothing is seen of it yet",

	"FEED|KEEP":   "it changes no key",
	"FEED|OPEN":   "it changes no key",
	"LINK|FOLLOW": "it changes no key",
	"LINK|END":    "it changes no key",
	"LINK|OPEN":   "it changes no key",
	"LINK|ACCEPT": "it changes no key",
	"LINK|AT":     "it changes no key",
	"LINK|STATUS": "it changes nothing",
	"LINK|CLEAR":  "like FLUSHALL, it is about no single key",
	"LINK|LOAD":   "like Redis, a full sync tells nothing",
	"LINK|APPLY":  "what it runs tells",

	"SIMPLEDB|MAKE":           "only that a key is new",
	"SIMPLEDB|ADD":            "no key is concerned",
	"SIMPLEDB|READ":           "no key is concerned",
	"SIMPLEDB|FLUSH_SCHEDULE": "no key is concerned",
	"SIMPLEDB|FLUSH":          "like FLUSHDB, it is about no single key",
	"SIMPLEDB|FLUSHALL":       "like FLUSHALL, it is about no single key",
	"LARGE|PART":              "nothing is seen of it yet",
	"LARGE|RUN":               "what it runs tells",
	"QUEUE|DONE":              "the job is in no key",
	"QUEUE|EXTEND":            "the job is in no key",
	"QUEUE|BACK":              "leases have other names here, see TestJobsAreHeardOf",
}

// Each Write row tells of what it does somewhere in the transcripts, or stands in
// silent.
func TestWritesNotify(t *testing.T) {
	tells := map[string]bool{}
	files, err := transcript.Load("testdata")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		m := newMachine(t)
		m.check = false
		m.do(0, "SETTINGS|SET", "notify-keyspace-events", "KEA")
		play(t, f, func(c transcript.Command) resp.Value {
			// What expires before the command is not the command's.
			if at := c.At; at > m.st.Now() {
				m.entry(at)
				m.st.TakeMessages()
			}
			v := m.step(c)
			for _, n := range m.st.TakeMessages() {
				if strings.HasPrefix(n.Channel, "__key") && n.Channel != "__keyevent@0__:expired" {
					tells[rowOf(c).Name] = true
				}
			}
			return v
		})
	}
	for _, steps := range simpleSteps {
		m := newMachine(t)
		m.check = false
		m.do(0, "SETTINGS|SET", "notify-keyspace-events", "KEA")
		for _, step := range steps {
			m.simple(1000, step.name, step.args...)
			if m.st.TakeMessages() != nil {
				tells[spec.SimpleName(step.name)] = true
			}
		}
	}
	var missing []string
	for _, c := range commands {
		_, known := silent[c.Name]
		switch {
		case c.Flags&spec.Write != 0 && !known && !tells[c.Name]:
			missing = append(missing, c.Name)
		case known && tells[c.Name]:
			t.Errorf("%s is listed as silent, and is not", c.Name)
		}
	}
	slices.Sort(missing)
	if len(missing) > 0 {
		t.Errorf("these rows tell of no event, see Tx.notify: %s", strings.Join(missing, " "))
	}
}

func texts(messages []Message) []string {
	var all []string
	for _, m := range messages {
		all = append(all, m.Channel+" "+m.Text)
	}
	return all
}

func TestNotifications(t *testing.T) {
	m := newMachine(t)
	m.do(1, "SET", "quiet", "1")
	m.do(1, "SETTINGS|SET", "notify-keyspace-events", "A")
	m.do(1, "SET", "quiet", "1")
	if got := m.st.TakeMessages(); got != nil {
		t.Errorf("without a channel: %q", texts(got))
	}
	m.do(1, "SETTINGS|SET", "notify-keyspace-events", "KE$xn")
	m.write(1, 3, Lookup("SET"), bulks("SET", "k", "v", "PX", "5"), nil) // EX is generic, which is off
	m.do(9, "DEL", "none")
	want := []string{
		"__keyspace@3__:k new", "__keyevent@3__:new k", "__keyspace@3__:k set", "__keyevent@3__:set k",
		"__keyspace@3__:k expired", "__keyevent@3__:expired k",
	}
	if got := texts(m.st.TakeMessages()); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
	if _, ok := m.st.Settings().Get("notify-keyspace-events"); !ok || m.st.TakeMessages() != nil {
		t.Error("messages come twice")
	}
}

// A read tells of a key that it misses where that is wanted; the state does not
// change.
func TestMissedKeys(t *testing.T) {
	m := newMachine(t)
	ask := func(words ...string) []string {
		var told []Message
		m.st.Read(Request{Command: Lookup(words[0]), Args: bulks(words...), DB: 2, Now: 1, Notices: &told})
		return texts(told)
	}
	if got := ask("GET", "k"); got != nil {
		t.Errorf("while it is off: %q", got)
	}
	m.do(1, "SETTINGS|SET", "notify-keyspace-events", "Em")
	if got := ask("MGET", "k", "j"); !slices.Equal(got, []string{"__keyevent@2__:keymiss k", "__keyevent@2__:keymiss j"}) {
		t.Errorf("MGET: %q", got)
	}
	if got := ask("EVAL_RO", "return redis.call('GET', 'k')", "0"); !slices.Equal(got, []string{"__keyevent@2__:keymiss k"}) {
		t.Errorf("EVAL_RO: %q", got)
	}
	for _, words := range [][]string{{"OBJECT|ENCODING", "OBJECT", "k"}, {"TX|REVISION", "k"}, {"KEYS", "*"}, {"RANDOMKEY"}} {
		if got := ask(words...); got != nil {
			t.Errorf("%q: %q", words, got)
		}
	}
	if got := m.st.Read(Request{Command: Lookup("GET"), Args: bulks("GET", "k")}); got.Kind != resp.Null {
		t.Errorf("a read that nobody listens to: %+v", got)
	}
}

// The events are those that Redis 8.8 sends.
func TestOverwriteNotifications(t *testing.T) {
	for command, want := range map[string]string{
		"SET string 2":              "overwritten set",
		"SET set 2 EX 100":          "overwritten type_changed set expire",
		"SET none 2":                "set",
		"MSET set 1 set 2":          "overwritten type_changed set overwritten set",
		"INCR string":               "incrby",
		"APPEND string 1":           "append",
		"BITOP AND set string":      "overwritten type_changed set",
		"BITOP AND set none":        "del",
		"SUNIONSTORE string set":    "overwritten type_changed sunionstore",
		"ZUNIONSTORE set 1 set":     "overwritten type_changed zunionstore",
		"SORT set STORE string":     "overwritten type_changed sortstore",
		"RENAME string set":         "rename_from rename_to overwritten type_changed",
		"RENAME string none":        "rename_from rename_to",
		"COPY string other REPLACE": "copy_to overwritten",
		"RESTORE set 0 $ REPLACE":   "restore overwritten type_changed",
	} {
		m := newMachine(t)
		m.do(1, "MSET", "string", "1", "other", "1")
		m.do(1, "SADD", "set", "1")
		words := strings.Fields(command)
		if i := slices.Index(words, "$"); i > 0 {
			words[i] = m.do(1, "DUMP", "string").Str
		}
		m.do(1, "SETTINGS|SET", "notify-keyspace-events", "KAoc")
		m.do(1, words...)
		var got []string
		for _, n := range m.st.TakeMessages() {
			got = append(got, n.Text)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %q, want %s", command, got, want)
		}
	}
}

func TestSubkeyChannels(t *testing.T) {
	m := newMachine(t)
	m.do(1, "SETTINGS|SET", "notify-keyspace-events", "STIV")
	m.do(1, "HSET", "h", "a", "1")
	m.do(1, "SETTINGS|SET", "notify-keyspace-events", "hSTIV")
	m.do(1, "HSET", "h", "a", "1", "b,c", "2")
	m.do(1, "HSET", "x\ny", "", "1")
	want := []string{
		"__subkeyspace@0__:h hset|1:a,3:b,c", "__subkeyevent@0__:hset 1:h|1:a,3:b,c",
		"__subkeyspaceitem@0__:h\na hset", "__subkeyspaceitem@0__:h\nb,c hset", "__subkeyspaceevent@0__:hset|h 1:a,3:b,c",
		"__subkeyspace@0__:x\ny hset|0:", "__subkeyevent@0__:hset 3:x\ny|0:", "__subkeyspaceevent@0__:hset|x\ny 0:",
	}
	if got := texts(m.st.TakeMessages()); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

// The events are those that Redis 8.8 sends. Each step takes a second.
func TestSubkeyNotifications(t *testing.T) {
	m := newMachine(t)
	m.do(1, "SETTINGS|SET", "notify-keyspace-events", "AS")
	for i, step := range [][2]string{
		{"HMSET h a 1 b 2 c 3 d 4 a 1", "hset|1:a,1:b,1:c,1:d,1:a"},
		{"HSETNX h e 1", "hset|1:e"},
		{"HSETNX h e 1", ""},
		{"HDEL h e x e", "hdel|1:e"},
		{"HINCRBY h a 1", "hincrby|1:a"},
		{"HINCRBYFLOAT h a 1", "hincrbyfloat|1:a"},
		{"HEXPIRE h 100 FIELDS 3 a x a", "hexpire|1:a,1:a"},
		{"HEXPIRE h 100 NX FIELDS 2 a b", "hexpire|1:b"},
		{"HPERSIST h FIELDS 3 a c a", "hpersist|1:a"},
		{"HGETEX h PERSIST FIELDS 2 b c", "hpersist|1:b"},
		{"HGETEX h PXAT 1 FIELDS 3 b x b", "hdel|1:b"},
		{"HGETDEL h FIELDS 3 d x d", "hdel|1:d"},
		{"HSETEX h PXAT 1 FIELDS 2 y 1 z 1", "hset|1:y,1:z hdel|1:y,1:z"},
		{"HSETEX h PX 5 FIELDS 2 y 1 z 1", "hset|1:y,1:z hexpire|1:y,1:z"},
		{"HPEXPIRE h 5 FIELDS 2 a c", "hexpired|1:y,1:z hexpire|1:a,1:c"},
		{"DEL none", "hexpired|1:a,1:c"},
	} {
		m.do(int64(i+1)*1000, strings.Fields(step[0])...)
		var got []string
		for _, n := range m.st.TakeMessages() {
			got = append(got, n.Text)
		}
		if strings.Join(got, " ") != step[1] {
			t.Errorf("%s: got %q, want %s", step[0], got, step[1])
		}
	}
}

// The item channel repeats the key for each field, so a short command could take any memory.
func TestSubkeyNotificationsAreBounded(t *testing.T) {
	m := newMachine(t)
	m.check = false
	words := []string{"HSETEX", strings.Repeat("k", 4<<20), "PX", "5", "FIELDS", "10000"}
	for i := range 10_000 {
		words = append(words, strconv.Itoa(i), "")
	}
	m.do(1, words...)
	m.do(1, "SETTINGS|SET", "notify-keyspace-events", "hI")
	if v := m.do(1, append([]string{"HSET", words[1]}, words[6:]...)...); !AtLimit(v) {
		t.Errorf("HSET: %+v", v)
	}
	m.do(10, "DEL", "none")
	if n := len(m.st.TakeMessages()); n > 0 || m.st.Len(0) > 0 {
		t.Errorf("%d messages, %d keys", n, m.st.Len(0))
	}
}
