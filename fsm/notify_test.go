package fsm_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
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
	"TX|ATOMIC":        "its commands tell",
	"TX|WAIT":          "its command tells",
	"TX|UNWAIT":        "it changes no key",
	"TX|DISMISS":       "the same",
	"TX|AS":            "its command tells",
	"TX|POP":           "its command tells",
	"TX|DELIVEREDRUNS": "it changes no key",
	"TX|DELIVERED":     "it changes no key",
	"TX|BROKEOFF":      "it tells of a push, like TX|UNDELIVERED",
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
	"QUEUE|PAUSE":             "it changes no key",
	"QUEUE|RESUME":            "it changes no key",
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
		m := fsmtest.New(t)
		m.Checks = false
		m.Do(0, "SETTINGS|SET", "notify-keyspace-events", "KEA")
		play(t, f, func(c transcript.Command) resp.Value {
			// What expires before the command is not the command's.
			if at := c.At; at > m.State.Now() {
				m.Entry(at)
				m.State.TakeMessages()
			}
			v := m.Step(c)
			for _, n := range m.State.TakeMessages() {
				if strings.HasPrefix(n.Channel, "__key") && n.Channel != "__keyevent@0__:expired" {
					tells[fsmtest.RowOf(c).Name] = true
				}
			}
			return v
		})
	}
	for _, steps := range fsmtest.SimpleSteps {
		m := fsmtest.New(t)
		m.Checks = false
		m.Do(0, "SETTINGS|SET", "notify-keyspace-events", "KEA")
		for _, step := range steps {
			m.Simple(1000, step.Name, step.Args...)
			if m.State.TakeMessages() != nil {
				tells[spec.SimpleName(step.Name)] = true
			}
		}
	}
	var missing []string
	for _, c := range fsm.Commands() {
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

func TestNotifications(t *testing.T) {
	m := fsmtest.New(t)
	m.Do(1, "SET", "quiet", "1")
	m.Do(1, "SETTINGS|SET", "notify-keyspace-events", "A")
	m.Do(1, "SET", "quiet", "1")
	if got := m.State.TakeMessages(); got != nil {
		t.Errorf("without a channel: %q", fsmtest.Texts(got))
	}
	m.Do(1, "SETTINGS|SET", "notify-keyspace-events", "KE$xn")
	m.Write(1, 3, fsm.Lookup("SET"), fsmtest.Bulks("SET", "k", "v", "PX", "5"), nil) // EX is generic, which is off
	m.Do(9, "DEL", "none")
	want := []string{
		"__keyspace@3__:k new", "__keyevent@3__:new k", "__keyspace@3__:k set", "__keyevent@3__:set k",
		"__keyspace@3__:k expired", "__keyevent@3__:expired k",
	}
	if got := fsmtest.Texts(m.State.TakeMessages()); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
	if _, ok := m.State.Settings().Get("notify-keyspace-events"); !ok || m.State.TakeMessages() != nil {
		t.Error("messages come twice")
	}
}

// A read tells of a key that it misses where that is wanted; the state does not
// change.
func TestMissedKeys(t *testing.T) {
	m := fsmtest.New(t)
	ask := func(words ...string) []string {
		var told []fsm.Message
		m.State.Read(fsm.Request{Command: fsm.Lookup(words[0]), Args: fsmtest.Bulks(words...), DB: 2, Now: 1, Notices: &told})
		return fsmtest.Texts(told)
	}
	if got := ask("GET", "k"); got != nil {
		t.Errorf("while it is off: %q", got)
	}
	m.Do(1, "SETTINGS|SET", "notify-keyspace-events", "Em")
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
	if got := m.State.Read(fsm.Request{Command: fsm.Lookup("GET"), Args: fsmtest.Bulks("GET", "k")}); got.Kind != resp.Null {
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
		m := fsmtest.New(t)
		m.Do(1, "MSET", "string", "1", "other", "1")
		m.Do(1, "SADD", "set", "1")
		words := strings.Fields(command)
		if i := slices.Index(words, "$"); i > 0 {
			words[i] = m.Do(1, "DUMP", "string").Str
		}
		m.Do(1, "SETTINGS|SET", "notify-keyspace-events", "KAoc")
		m.Do(1, words...)
		var got []string
		for _, n := range m.State.TakeMessages() {
			got = append(got, n.Text)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %q, want %s", command, got, want)
		}
	}
}

func TestSubkeyChannels(t *testing.T) {
	m := fsmtest.New(t)
	m.Do(1, "SETTINGS|SET", "notify-keyspace-events", "STIV")
	m.Do(1, "HSET", "h", "a", "1")
	m.Do(1, "SETTINGS|SET", "notify-keyspace-events", "hSTIV")
	m.Do(1, "HSET", "h", "a", "1", "b,c", "2")
	m.Do(1, "HSET", "x\ny", "", "1")
	want := []string{
		"__subkeyspace@0__:h hset|1:a,3:b,c", "__subkeyevent@0__:hset 1:h|1:a,3:b,c",
		"__subkeyspaceitem@0__:h\na hset", "__subkeyspaceitem@0__:h\nb,c hset", "__subkeyspaceevent@0__:hset|h 1:a,3:b,c",
		"__subkeyspace@0__:x\ny hset|0:", "__subkeyevent@0__:hset 3:x\ny|0:", "__subkeyspaceevent@0__:hset|x\ny 0:",
	}
	if got := fsmtest.Texts(m.State.TakeMessages()); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

// The events are those that Redis 8.8 sends. Each step takes a second.
func TestSubkeyNotifications(t *testing.T) {
	m := fsmtest.New(t)
	m.Do(1, "SETTINGS|SET", "notify-keyspace-events", "AS")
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
		m.Do(int64(i+1)*1000, strings.Fields(step[0])...)
		var got []string
		for _, n := range m.State.TakeMessages() {
			got = append(got, n.Text)
		}
		if strings.Join(got, " ") != step[1] {
			t.Errorf("%s: got %q, want %s", step[0], got, step[1])
		}
	}
}

// The item channel repeats the key for each field, so a short command could take any memory.
func TestSubkeyNotificationsAreBounded(t *testing.T) {
	m := fsmtest.New(t)
	m.Checks = false
	words := []string{"HSETEX", strings.Repeat("k", 4<<20), "PX", "5", "FIELDS", "10000"}
	for i := range 10_000 {
		words = append(words, strconv.Itoa(i), "")
	}
	m.Do(1, words...)
	m.Do(1, "SETTINGS|SET", "notify-keyspace-events", "hI")
	if v := m.Do(1, append([]string{"HSET", words[1]}, words[6:]...)...); !fsm.AtLimit(v) {
		t.Errorf("HSET: %+v", v)
	}
	m.Do(10, "DEL", "none")
	if n := len(m.State.TakeMessages()); n > 0 || m.State.Len(0) > 0 {
		t.Errorf("%d messages, %d keys", n, m.State.Len(0))
	}
}
