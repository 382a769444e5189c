package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
	"github.com/trivetdb/trivet/cmd/trivet/internal/jobs"
	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
	"github.com/trivetdb/trivet/node/queues"
)

func limitCommand() *cobra.Command {
	c, format, change := &admin.Client{}, &display.Format{}, limitChange{}
	cmd := &cobra.Command{
		Use: "limit [QUEUE]", Short: "Limit a queue's waiting jobs, or list the limits",
		Long: `Limit the waiting jobs of a queue, or of each queue that matches a pattern. At
the limit its producers get the error QUEUEFULL, and clients on a worker's host
at 125 % of it (for huey and arq, also only after 100 jobs per connection).
Workers go on, and nothing stored is dropped. Limits apply in every database.
Without QUEUE, list the limits; the first that matches a queue applies.`,
		Example: "  trivet limit bull:mail --jobs 100000\n  trivet limit 'bull:*' --jobs 10000 --bytes 500mb\n  trivet limit bull:mail --remove",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := change.parse(cmd, args); err != nil {
				return usage.Wrap(err)
			}
			s, err := jobs.Connect(cmd.Context(), c)
			if err != nil {
				return err
			}
			defer s.Close()
			all, err := s.Limits(cmd.Context())
			if err == nil && len(args) > 0 {
				all, err = change.apply(cmd, s, all)
			}
			if err != nil {
				return err
			}
			rows, data := display.Table{Header: []string{"QUEUE", "JOBS", "BYTES"}}, []map[string]any{}
			for _, l := range all {
				rows.Add(l.Pattern, orAny(l.Jobs, fmt.Sprint(l.Jobs)), orAny(l.Bytes, display.Bytes(float64(l.Bytes))))
				data = append(data, map[string]any{"pattern": l.Pattern, "max_jobs": l.Jobs, "max_bytes": l.Bytes})
			}
			return format.Print(cmd.OutOrStdout(), data, rows)
		},
	}
	addConnectionFlags(cmd, c)
	addFormatFlag(cmd, format)
	cmd.Flags().IntVar(&change.Jobs, "jobs", 0, "how many jobs may wait; 0 means any number (default: unchanged)")
	cmd.Flags().StringVar(&change.size, "bytes", "", "their total `size`, such as 500mb; 0 means any (default: unchanged)")
	cmd.Flags().BoolVar(&change.remove, "remove", false, "remove the limit (default false)")
	return cmd
}

func orAny(limit int, text string) string {
	if limit == 0 {
		return "any"
	}
	return text
}

// A limitChange is what the arguments of "trivet limit" ask for.
type limitChange struct {
	jobs.Limit
	name   string // as it was typed
	size   string
	remove bool
}

func (c *limitChange) parse(cmd *cobra.Command, args []string) error {
	sized := cmd.Flags().Changed("bytes")
	sets := sized || cmd.Flags().Changed("jobs")
	bytes, ok := input.Size(c.size)
	switch {
	case len(args) == 0 && !sets && !c.remove:
		return nil
	case len(args) == 0 || args[0] == "":
		return errors.New("name a queue or a pattern")
	case sets == c.remove:
		return errors.New("use --jobs or --bytes to set a limit, or else --remove")
	case sized && !ok || c.Jobs < 0:
		return errors.New("--jobs takes 0 or more, and --bytes a size such as 500mb")
	}
	c.Bytes, c.name = int(bytes), args[0]
	c.Pattern = spaces.ReplaceAllStringFunc(args[0], func(s string) string { return strings.Repeat("?", len(s)) })
	return nil
}

// spaces separate the rules of the setting, so a pattern cannot have any.
var spaces = regexp.MustCompile(`[\s\v\x85\pZ]`)

// apply makes the change, and returns the new limits.
func (c *limitChange) apply(cmd *cobra.Command, s *jobs.Session, all []jobs.Limit) ([]jobs.Limit, error) {
	same := func(l jobs.Limit) bool { return l.Pattern == c.Pattern }
	if literal := strings.NewReplacer("[", `\[`, "]", `\]`, `\`, `\\`).Replace(c.Pattern); literal != c.Pattern && !slices.ContainsFunc(all, same) {
		found, _ := s.List(cmd.Context(), queues.ListQuery{Search: c.Pattern}) // otherwise it is a pattern
		if slices.ContainsFunc(found.Queues, func(q queues.Queue) bool { return q.Name == c.Pattern }) {
			c.Pattern = literal
		}
	}
	at := slices.IndexFunc(all, same)
	if c.remove {
		if at < 0 {
			return nil, fmt.Errorf(`%q has no limit of its own; "trivet limit" lists them`, c.Pattern)
		}
		all, err := s.ChangeLimit(cmd.Context(), c.Pattern+"=")
		if slices.ContainsFunc(all, same) {
			err = fmt.Errorf("%q now has only the limit of --queue-limits or the chart; remove it there, or override it with --jobs 0 --bytes 0", c.Pattern)
		}
		return all, err
	}
	if at < 0 { // it starts from the pattern that it overrides
		at = slices.IndexFunc(all, func(l jobs.Limit) bool { return jobs.Covers(l, c.Pattern) })
	}
	if at >= 0 && !cmd.Flags().Changed("jobs") {
		c.Jobs = all[at].Jobs
	}
	if at >= 0 && c.size == "" {
		c.Bytes = all[at].Bytes
	}
	if err := c.review(cmd, s); err != nil {
		return nil, err
	}
	return s.ChangeLimit(cmd.Context(), c.String())
}

// covered returns the queues that the limit would apply to.
func (c *limitChange) covered(cmd *cobra.Command, s *jobs.Session) ([]queues.Queue, error) {
	matches := func(q queues.Queue) bool { return jobs.Covers(c.Limit, q.Name) || jobs.Covers(c.Limit, q.Key) }
	literal := c.Pattern[:strings.IndexAny(c.Pattern+"*", `*?[\`)]
	found, err := s.ListAll(cmd.Context(), literal, matches)
	if err == nil && len(found) == 0 && literal != "" { // a search does not look at keys
		return s.ListAll(cmd.Context(), "", matches)
	}
	return found, err
}

// review warns of a limit that may not do what the operator expects, or refuses it.
func (c *limitChange) review(cmd *cobra.Command, s *jobs.Session) error {
	out, wild := cmd.ErrOrStderr(), strings.Contains(c.Pattern, "*")
	found, err := c.covered(cmd, s)
	if spaces.MatchString(c.name) {
		typed := jobs.Limit{Pattern: c.name}
		for _, q := range found {
			if !jobs.Covers(typed, q.Name) && !jobs.Covers(typed, q.Key) {
				return fmt.Errorf("a limit cannot have a space, and %q would also limit %q; use that pattern to limit both", c.Pattern, q.Name)
			}
		}
		fmt.Fprintf(out, "A limit cannot have a space, so this is %q, where ? matches any character.\n", c.Pattern)
	}
	switch {
	case err != nil:
		fmt.Fprintf(out, "Cannot check which queues match %q: %s\n", c.Pattern, display.Escape(err.Error()))
	case len(found) == 0:
		fmt.Fprintf(out, "No queue matches %q yet. Check the name with \"trivet queues\".\n", c.Pattern)
		if _, err := s.LookupState(cmd.Context(), jobs.Target{Name: c.name}, queues.Waiting); err != nil && !wild {
			fmt.Fprintf(out, "(%s)\n", display.Escape(err.Error())) // it names similar queues
		}
	case !wild:
		if l := found[0].Limit; l != nil && l.Pattern != c.Pattern && !strings.Contains(l.Pattern, "*") {
			return fmt.Errorf("this queue has a limit under the name %q; change that one", l.Pattern)
		}
	}
	if c.size != "" && c.Bytes > 0 && c.Bytes < 10_000 {
		fmt.Fprintf(out, "That is only %d bytes. For megabytes, add mb.\n", c.Bytes)
	}
	full := slices.DeleteFunc(found, func(q queues.Queue) bool { return q.Waiting == nil || *q.Waiting < int64(c.Jobs) })
	if len(full) > 0 && c.Jobs > 0 {
		fmt.Fprintf(out, "Queues that are already at this limit: %d, such as %q.\n", len(full), full[0].Name)
	}
	return nil
}
