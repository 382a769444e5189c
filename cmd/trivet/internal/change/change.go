package change

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
)

// A Plan is what a command is about to do. Its texts may hold users' text, which Run escapes.
type Plan struct {
	Found    []string // what each server is
	Steps    []string // what changes on which server, in order
	Losses   []string // what is gone afterwards
	Warnings []string // what else the operator should know; they are also printed in a real run
	// Objections refuse the plan. Each names the flag that overrules it, or another remedy.
	Objections []error

	// Confirm asks the operator before a real run. Its error is returned as it is. It may be nil.
	Confirm func() error
	// Act makes the changes. Its error says in which state it has left the servers.
	Act func(context.Context) error
	// Checks run in order after Act.
	Checks []Check
}

// A Check observes one result. It returns the line that reports it, which may be empty.
type Check func(context.Context) (string, error)

// Options say how a command was called.
type Options struct {
	DryRun   bool
	Out, Err io.Writer
}

// Run calls look, which must change nothing, and then prints or carries out its plan. A dry run fails if the
// real one would be refused.
func Run(ctx context.Context, o Options, look func(context.Context) (*Plan, error)) error {
	p, err := look(ctx)
	if err != nil {
		return Refuse(err)
	}
	if o.DryRun {
		p.print(o.Out)
	}
	if err := errors.Join(p.Objections...); err != nil {
		return Refuse(err)
	}
	if o.DryRun {
		_, err := fmt.Fprintln(o.Out, "This was a dry run. Nothing was changed.")
		return err
	}
	if p.Confirm != nil {
		if err := p.Confirm(); err != nil {
			return err
		}
	}
	for _, warning := range p.Warnings {
		fmt.Fprintln(o.Err, display.Escape(warning))
	}
	if p.Act != nil {
		if err := p.Act(ctx); err != nil {
			return err
		}
	}
	return p.check(ctx, o.Out)
}

// Refuse adds to an error that nothing was changed.
func Refuse(err error) error { return fmt.Errorf("%w\nNothing was changed", err) }

// check runs all checks, so that after a failure the operator still learns what holds.
func (p *Plan) check(ctx context.Context, out io.Writer) error {
	var errs []error
	for _, check := range p.Checks {
		line, err := check(ctx)
		if err == nil && line != "" {
			_, err = fmt.Fprintln(out, display.Escape(line))
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func (p *Plan) print(out io.Writer) {
	printList(out, "Found", p.Found)
	printList(out, "Would change", orNothing(p.Steps))
	printList(out, "Would be lost", orNothing(p.Losses))
	printList(out, "Warnings", p.Warnings)
}

func orNothing(lines []string) []string {
	if len(lines) == 0 {
		return []string{"nothing"}
	}
	return lines
}

func printList(out io.Writer, title string, lines []string) {
	if len(lines) > 0 {
		fmt.Fprintf(out, "%s:\n", title)
	}
	for _, line := range lines {
		fmt.Fprintf(out, "  %s\n", display.Escape(line))
	}
}
