package change

import (
	"context"
	"errors"
	"strings"
	"testing"
)

func TestRun(t *testing.T) {
	for _, c := range []struct {
		name              string
		dryRun            bool
		objection, failed error // failed is the first check's
		declined          error
		acts              bool
		out, err          string
	}{
		{name: "real", acts: true, out: "first\nsecond\n"},
		{name: "failed check", failed: errors.New("not so"), acts: true, out: "second\n", err: "not so"},
		{name: "objection", objection: errors.New("add --force"), err: "add --force\nNothing was changed"},
		{name: "declined", declined: errors.New("answer yes"), err: "answer yes"},
		{name: "dry", dryRun: true, declined: errors.New("a dry run does not ask"), out: "Would change:\n  a: \\x1b[2J\nWould be lost:\n  nothing\nThis was a dry run. Nothing was changed.\n"},
		{name: "dry with objection", dryRun: true, objection: errors.New("add --force"),
			out: "Would change:\n  a: \\x1b[2J\nWould be lost:\n  nothing\n", err: "add --force\nNothing was changed"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var out strings.Builder
			acted, got := false, ""
			err := Run(t.Context(), Options{DryRun: c.dryRun, Out: &out, Err: &out}, func(context.Context) (*Plan, error) {
				return &Plan{
					Steps: []string{"a: \x1b[2J"}, Objections: []error{c.objection},
					Confirm: func() error { return c.declined },
					Act:     func(context.Context) error { acted = true; return nil },
					Checks: []Check{
						func(context.Context) (string, error) { return "first", c.failed },
						func(context.Context) (string, error) { return "second", nil },
					},
				}, nil
			})
			if err != nil {
				got = err.Error()
			}
			if acted != c.acts || out.String() != c.out || got != c.err {
				t.Errorf("acted %v, printed %q, failed with %q", acted, out.String(), got)
			}
		})
	}
}
