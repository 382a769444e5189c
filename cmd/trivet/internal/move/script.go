package move

import (
	"context"
	"errors"
	"fmt"

	"github.com/trivetdb/trivet/cmd/trivet/internal/change"
)

// A step is one change on one server. Running it again does no harm.
type step struct {
	what string
	do   func(context.Context) error
}

// steps run in order.
type steps []step

func (all *steps) add(on *Side, what string, do func(context.Context) error) {
	*all = append(*all, step{fmt.Sprintf("%v: %s", on, what), do})
}

// run stops at the first error.
func (all steps) run(ctx context.Context) error {
	for _, s := range all {
		if err := s.do(ctx); err != nil {
			return err
		}
	}
	return nil
}

// try runs all steps, even after an error or an interrupt.
func (all steps) try(ctx context.Context) error {
	var errs []error
	for _, s := range all {
		errs = append(errs, s.do(context.WithoutCancel(ctx)))
	}
	return errors.Join(errs...)
}

// A plan is a change.Plan in the making.
type plan struct{ change.Plan }

func (p *plan) found(sides ...facts) {
	for _, s := range sides {
		p.Found = append(p.Found, s.describe())
	}
}

func (p *plan) list(all ...steps) {
	for _, some := range all {
		for _, s := range some {
			p.Steps = append(p.Steps, s.what)
		}
	}
}

func (p *plan) warn(format string, args ...any) {
	p.Warnings = append(p.Warnings, fmt.Sprintf(format, args...))
}

// object adds an objection. One that is nil does not count.
func (p *plan) object(err error) { p.Objections = append(p.Objections, err) }

// lose notes a loss, to which the operator has agreed or not.
func (p *plan) lose(what string, agreed bool, objection error) {
	if p.Losses = append(p.Losses, what); !agreed {
		p.object(objection)
	}
}

// check adds a result, which is printed if observe succeeds.
func (p *plan) check(line string, observe func(context.Context) error) {
	p.Checks = append(p.Checks, func(ctx context.Context) (string, error) { return line, observe(ctx) })
}
