package move

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// configFiles makes what a cutover sets at Redis servers outlast their restart.
type configFiles struct {
	servers []*Side // the primary, and the replicas in its Sentinel group
	// optional says that the operator accepts servers that cannot save their settings.
	optional bool
	unsaved  []*Side // those found so far
}

func cannotSave(cause error) error {
	return fmt.Errorf("%w, so a restart of Redis would undo the cutover there. Let it run CONFIG REWRITE, "+
		"or add --volatile-fence and make sure yourself that it does not restart with its old settings", cause)
}

// check finds what can be found without writing a file.
func (f *configFiles) check(ctx context.Context, p *plan) {
	for _, s := range f.servers {
		err := s.needQueued(ctx, "CONFIG", "REWRITE")
		if s.fields["config_file"] == "" {
			err = fmt.Errorf("%v has no configuration file", s)
		}
		switch {
		case err == nil:
		case f.optional:
			p.warn("%v, so its settings are not saved.", err)
		default:
			p.object(cannotSave(err))
		}
	}
}

// try saves the settings as they are, since only that shows whether a file can be written.
func (f *configFiles) try(ctx context.Context) error {
	for _, s := range f.servers {
		if err := f.save(ctx, s); err != nil {
			return cannotSave(err)
		}
	}
	return nil
}

func (f *configFiles) plan(all *steps, servers ...*Side) {
	for _, s := range servers {
		all.add(s, "save its settings with CONFIG REWRITE", func(ctx context.Context) error { return f.save(ctx, s) })
	}
}

func (f *configFiles) save(ctx context.Context, s *Side) error {
	return f.tolerate(s, s.client.ConfigRewrite(ctx).Err())
}

// tolerate takes the result of CONFIG REWRITE, and returns nil if the cutover may go on.
func (f *configFiles) tolerate(s *Side, err error) error {
	if !isReply(err) || !f.optional {
		return s.fail("CONFIG REWRITE", err)
	}
	if !slices.Contains(f.unsaved, s) {
		f.unsaved = append(f.unsaved, s)
	}
	return nil
}

// saveFence writes the fence to a paused primary's file, which is all that holds if it restarts. The running
// server must not have it yet, or its clients would get errors. It reads no other client during a pipeline.
func (f *configFiles) saveFence(ctx context.Context, s *Side) error {
	fence, now, err := s.fenceSettings(ctx, s.id)
	if err != nil {
		return err
	}
	pipe := s.client.Pipeline()
	for name, value := range fence {
		pipe.ConfigSet(ctx, name, value)
	}
	rewrite := pipe.ConfigRewrite(ctx)
	for name := range fence {
		pipe.ConfigSet(ctx, name, now[name])
	}
	all, err := pipe.Exec(ctx)
	if err != nil && !isReply(err) {
		return s.fail("CONFIG", err)
	}
	errs := []error{f.tolerate(s, rewrite.Err())}
	for _, command := range all {
		if command != rewrite {
			errs = append(errs, s.fail("CONFIG SET", command.Err()))
		}
	}
	return errors.Join(errs...)
}

// notes say what a restart would do to the servers that have not saved their settings.
func (f *configFiles) notes(back bool) (all []string) {
	then := "would make it writable again: shut it down"
	if back {
		then = "could make it read-only again: check its configuration"
	}
	for _, s := range f.unsaved {
		all = append(all, fmt.Sprintf("%v could not save its settings, so a restart %s.", s, then))
	}
	return all
}

// planSaving has each Redis save its settings at the end, and when the cutover is undone.
func (c *Cutover) planSaving(ctx context.Context) error {
	if c.Other.trivet {
		return nil
	}
	f := &c.files
	f.servers, f.optional = append([]*Side{c.Other}, f.servers...), c.VolatileFence
	f.plan(&c.persist, f.servers...)
	if !c.Back && c.Other.fields["config_file"] != "" {
		f.plan(&c.undo, c.Other)
	}
	if !c.Finish && !c.Abort { // those must not be held up
		f.check(ctx, &c.plan)
	}
	return nil
}
