// Command play plays a case for test/older/record, which builds it in the source of each release.
//
//	play [-show] [-dense] FILE RUN
//
// It prints the outcome of each entry: as JSON, or with -show as text. If the version does not know the level or a
// command, it prints null and stops.
package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/test/older/recording"
)

var (
	show  = flag.Bool("show", false, "print text, not JSON")
	dense = flag.Bool("dense", false, "hash the state after every entry")
)

func main() {
	log.SetFlags(0)
	if flag.Parse(); flag.NArg() != 2 {
		log.Fatal("usage: play [-show] [-dense] FILE RUN")
	}
	out := bufio.NewWriter(os.Stdout)
	err := play(flag.Arg(0), flag.Arg(1), func(o *recording.Outcome) error {
		if !*show {
			return json.NewEncoder(out).Encode(o)
		}
		_, err := fmt.Fprintln(out, o)
		return err
	})
	if errors.Is(err, fsm.ErrNewer) {
		_, err = fmt.Fprintln(out, "null")
	}
	if err := errors.Join(err, out.Flush()); err != nil {
		log.Fatal(err)
	}
}

func play(path, name string, each func(*recording.Outcome) error) error {
	run, err := recording.ParseRun(name)
	if err != nil {
		return err
	}
	f, err := recording.LoadFile(path)
	if err != nil {
		return err
	}
	c := f.Case(run.Case)
	if c == nil {
		return fmt.Errorf("no case %s in %s", run.Case, path)
	}
	c.Dense = *dense
	return c.Play(run, each)
}
