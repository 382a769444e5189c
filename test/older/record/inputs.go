package main

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/grammar"
	"github.com/trivetdb/trivet/test/older"
	"github.com/trivetdb/trivet/test/older/recording"
	"github.com/trivetdb/trivet/test/transcript"
)

// importInputs writes a file of cases for a release, unless it has one: its transcripts, its scripts, and commands
// drawn from the grammar. They are copies, so that later edits of those leave the recordings alone.
func importInputs(dir string, r older.Release) error {
	path := filepath.Join(dir, r.Name+".txt.gz")
	if _, err := os.Stat(path); err == nil {
		return nil
	}
	var b bytes.Buffer
	z, err := gzip.NewWriterLevel(&b, gzip.BestCompression)
	if err != nil {
		return err
	}
	w := &caseWriter{w: z, release: r.Name}
	testdata := filepath.Join(r.Dir, "fsm", "testdata")
	if err := errors.Join(w.transcripts(testdata), w.scripts(filepath.Join(testdata, "scripts"))); err != nil {
		return err
	}
	w.generated()
	if err := z.Close(); err != nil {
		return err
	}
	return os.WriteFile(path, b.Bytes(), 0o644)
}

// A caseWriter writes cases. Errors show when its writer is closed.
type caseWriter struct {
	w       io.Writer
	release string
	at      int64
	db      int
}

func (w *caseWriter) line(format string, args ...any) { _, _ = fmt.Fprintf(w.w, format+"\n", args...) }

func (w *caseWriter) begin(kind, file string, notify bool) {
	w.at, w.db = 0, 0
	w.line("\ncase %s-%s-%s [0-] feed", kind, strings.TrimSuffix(filepath.Base(file), ".txt"), w.release)
	if notify {
		w.line("SETTINGS|SET notify-keyspace-events AKEmn")
		w.line("[4-] SETTINGS|SET notify-keyspace-events AKEmnocSTIV")
	}
}

func (w *caseWriter) moveTo(at int64, db int) {
	if at != w.at {
		w.line("at %d", at)
	}
	if db != w.db {
		w.line("db %d", db)
	}
	w.at, w.db = at, db
}

// command writes a command as a node would put it into the log, at the levels at which it would.
func (w *caseWriter) command(args []resp.Value, classic bool) {
	c := rowOf(args, classic)
	if c == nil || !c.ArityOK(len(args)) {
		return
	}
	words := []string{c.Name}
	if level := c.Feature.Level(); level > 0 {
		words[0] = fmt.Sprintf("[%d-] %s", level, c.Name)
	}
	for _, a := range args[1:] {
		switch {
		case a.Kind == resp.Bulk:
			words = append(words, recording.Quote(a.Str))
		case c.Flags&spec.Typed != 0:
			words = append(words, "~"+recording.Quote(string(a.Append(nil, resp.Canonical))))
		default:
			words = append(words, recording.Quote(string((&transcript.Step{Args: []resp.Value{a}}).Strings()[0])))
		}
	}
	w.line("%s", strings.Join(words, " "))
}

func (w *caseWriter) words(words ...string) { w.command(resp.Strs(words...).Elems, false) }

func rowOf(args []resp.Value, classic bool) *fsm.Command {
	name := strings.ToUpper(args[0].Str)
	if c := fsm.Lookup(spec.ClassicName(name)); classic && c != nil {
		return c
	}
	if row := spec.Lookup(name); row != nil && row.Flags&spec.Container != 0 && len(args) > 1 {
		name += "|" + strings.ToUpper(args[1].Str)
	}
	return fsm.Lookup(name)
}

// transcripts sends reads through the log too, as within MULTI.
func (w *caseWriter) transcripts(dir string) error {
	files, err := transcript.Load(dir)
	for _, f := range files {
		w.begin("transcript", f.Name, true)
		if _, err := f.Run(nil, func(c transcript.Command) (resp.Value, error) {
			w.moveTo(c.At, c.DB)
			w.command(c.Args, c.Classic)
			return resp.Nil, nil
		}); err != nil {
			return err
		}
	}
	return err
}

func (w *caseWriter) scripts(dir string) error {
	files, err := transcript.LoadScripts(dir)
	for _, f := range files {
		w.begin("scripts", f.Name, false)
		for _, s := range f.Scripts {
			w.words(append([]string{"EVAL", s.Code}, transcript.ScriptArgs...)...)
		}
	}
	return err
}

// generated writes commands of the grammar, some with a mistake, and some called by a script.
func (w *caseWriter) generated() {
	const cases, commands, start = 8, 1000, 1_700_000_000_000
	for seed := range cases {
		g := grammar.New(uint64(seed), 0, "")
		w.begin("grammar", fmt.Sprint(seed), seed%2 == 0)
		for i := range int64(commands) {
			w.moveTo(start+(i/50)*(i/50)*2_000_000, 0) // by the end, some deadlines have passed
			words := g.Command()
			if g.IntN(5) == 0 {
				words = g.Garble(words)
			}
			if g.IntN(8) == 0 {
				words = append([]string{"EVAL", "return redis.pcall(unpack(ARGV))", "0"}, words...)
			}
			w.words(words...)
		}
	}
}
