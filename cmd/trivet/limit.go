package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
	"github.com/trivetdb/trivet/cmd/trivet/internal/jobs"
	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
	"github.com/trivetdb/trivet/fsm/layout"
	"github.com/trivetdb/trivet/node/queues"
)

func limitCommand() *cobra.Command {
	c, format, change := &admin.Client{}, &display.Format{}, limitChange{}
	cmd := &cobra.Command{
		Use: "limit [QUEUE]", Short: "Limit a queue's waiting jobs, or list the limits",
		Long: `Limit the waiting jobs of one queue, or of each queue that matches a pattern. At
the limit its producers get the error QUEUEFULL. Workers go on, and nothing
stored is dropped. If no queue has that name, it is a pattern, which applies in
every library and database. Without QUEUE, list the limits. Those of one queue
are shown as @DB/KEY, and go before the others, of which the first that matches
applies.`,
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
	cmd.Flags().IntVar(&change.target.DB, "db", 0, "the queue's database, if several have a queue of that name (default: any)")
	cmd.Flags().StringVar(&change.target.Library, "library", "", "the queue's library, if several have a queue of that name (default: any)")
	cmd.Flags().BoolVar(&change.everywhere, "everywhere", false, "take QUEUE for a pattern, even if a queue has that name (default false)")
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
	target     jobs.Target
	size       string
	remove     bool
	everywhere bool
	narrows    bool  // --db or --library is given
	notFound   error // why the name is taken for a pattern
}

func (c *limitChange) parse(cmd *cobra.Command, args []string) error {
	sized := cmd.Flags().Changed("bytes")
	sets := sized || cmd.Flags().Changed("jobs")
	bytes, ok := input.Size(c.size)
	c.narrows = cmd.Flags().Changed("db") || c.target.Library != ""
	switch {
	case len(args) == 0 && !sets && !c.remove:
		return nil
	case len(args) == 0 || args[0] == "":
		return errors.New("name a queue or a pattern")
	case sets == c.remove:
		return errors.New("use --jobs or --bytes to set a limit, or else --remove")
	case c.narrows && (c.everywhere || args[0] == queues.All):
		return errors.New("a pattern applies in every library and database, so leave out --library and --db")
	case sized && !ok || c.Jobs < 0:
		return errors.New("--jobs takes 0 or more, and --bytes a size such as 500mb")
	}
	c.Bytes, c.target.Name = int(bytes), args[0]
	return nil
}

// find returns the one queue that the arguments name, or nil if the name is a pattern.
func (c *limitChange) find(cmd *cobra.Command, s *jobs.Session) (*queues.Queue, error) {
	t := c.target
	if c.everywhere || layout.IsLimitName(t.Name) || t.Name == queues.All {
		return nil, nil
	}
	named, _ := s.ListAll(cmd.Context(), t.Name, func(q queues.Queue) bool { // if it fails, so does the lookup
		return q.Name == t.Name && q.Key != "" && (t.Library == "" || q.Library == t.Library) && (q.DB == t.DB || !cmd.Flags().Changed("db"))
	})
	if len(named) > 1 {
		var places []string
		for _, q := range named {
			places = append(places, fmt.Sprintf("--library %s --db %d", q.Library, q.DB))
		}
		return nil, fmt.Errorf("several queues are called %q; add one of: %s; or --everywhere to limit each of them", t.Name, strings.Join(places, "; "))
	}
	if len(named) == 1 {
		return &named[0], nil
	}
	q, err := s.Lookup(cmd.Context(), t)
	if err == nil && q.Key != "" {
		return &q, nil
	}
	if c.narrows {
		return nil, cmp.Or(err, fmt.Errorf("no jobs wait in %q", t.Name))
	}
	c.notFound = err
	return nil, nil
}

// apply makes the change, and returns the new limits.
func (c *limitChange) apply(cmd *cobra.Command, s *jobs.Session, all []jobs.Limit) ([]jobs.Limit, error) {
	q, err := c.find(cmd, s)
	c.Pattern = c.target.Name
	if q != nil {
		c.Pattern = layout.LimitName(q.DB, q.Key)
	}
	if c.remove && !c.narrows && indexOfLimit(all, c.Pattern) < 0 {
		c.Pattern = c.target.Name
	}
	at := indexOfLimit(all, c.Pattern)
	switch {
	case c.remove && at >= 0 && (err == nil || !c.narrows):
		return c.drop(cmd, s)
	case err != nil:
		return nil, err
	case c.remove:
		return nil, fmt.Errorf(`%q has no limit of its own; "trivet limit" lists them`, c.target.Name)
	case strings.ContainsFunc(c.Pattern, unicode.IsSpace):
		return nil, fmt.Errorf("%q would be a pattern, which cannot have a space; check the queue's name, or write ? for any character", c.Pattern)
	}
	if at < 0 { // it starts from the pattern that it overrides
		at = slices.IndexFunc(all, func(l jobs.Limit) bool { return jobs.Covers(l, c.target.Name) || q != nil && jobs.CoversQueue(l, q) })
	}
	if at >= 0 && !cmd.Flags().Changed("jobs") {
		c.Jobs = all[at].Jobs
	}
	if at >= 0 && c.size == "" {
		c.Bytes = all[at].Bytes
	}
	all, err = s.ChangeLimit(cmd.Context(), c.String())
	if err == nil {
		c.review(cmd, s, q)
	}
	return all, err
}

func indexOfLimit(all []jobs.Limit, pattern string) int {
	return slices.IndexFunc(all, func(l jobs.Limit) bool { return l.Pattern == pattern })
}

// drop removes the limit, and returns the others.
func (c *limitChange) drop(cmd *cobra.Command, s *jobs.Session) ([]jobs.Limit, error) {
	all, err := s.ChangeLimit(cmd.Context(), c.Pattern+"=")
	if indexOfLimit(all, c.Pattern) >= 0 {
		err = fmt.Errorf("%q now has only the limit of --queue-limits or the chart; remove it there, or override it with --jobs 0 --bytes 0", c.Pattern)
	}
	return all, err
}

// review says what the new limit applies to, and warns if it may not do what the operator expects. Q is nil for a pattern.
func (c *limitChange) review(cmd *cobra.Command, s *jobs.Session, q *queues.Queue) {
	out := cmd.ErrOrStderr()
	var covered []queues.Queue
	switch {
	case q != nil:
		covered = append(covered, *q)
		fmt.Fprintf(out, "The limit applies only to the queue %q of %s in database %d.\n", q.Name, q.Library, q.DB)
		now, err := s.Lookup(cmd.Context(), jobs.Target{DB: q.DB, Library: q.Library, Name: q.Name})
		if err == nil && c.Jobs+c.Bytes > 0 && (now.Limit == nil || now.Limit.Pattern != c.Pattern) {
			fmt.Fprintln(out, "It has no effect until the cluster is upgraded. Until then, use --everywhere.")
		}
	case !layout.IsLimitName(c.Pattern):
		covered = c.reviewPattern(cmd, s)
	}
	if c.size != "" && c.Bytes > 0 && c.Bytes < 10_000 {
		fmt.Fprintf(out, "That is only %d bytes. For megabytes, add mb.\n", c.Bytes)
	}
	full := slices.DeleteFunc(covered, func(q queues.Queue) bool { return q.Waiting == nil || *q.Waiting < int64(c.Jobs) })
	if len(full) > 0 && c.Jobs > 0 {
		fmt.Fprintf(out, "Queues that are already at this limit: %d, such as %q.\n", len(full), full[0].Name)
	}
}

// reviewPattern returns the queues that the pattern matches.
func (c *limitChange) reviewPattern(cmd *cobra.Command, s *jobs.Session) []queues.Queue {
	out := cmd.ErrOrStderr()
	fmt.Fprintf(out, "The limit applies to each queue that matches %q, in every library and database.\n", c.Pattern)
	matches := func(q queues.Queue) bool { return jobs.CoversQueue(c.Limit, &q) }
	literal := c.Pattern[:strings.IndexAny(c.Pattern+"*", `*?[\`)]
	found, err := s.ListAll(cmd.Context(), literal, matches)
	if err == nil && len(found) == 0 && literal != "" { // a search does not look at keys
		found, err = s.ListAll(cmd.Context(), "", matches)
	}
	if err != nil {
		fmt.Fprintf(out, "Cannot check which queues match %q: %s\n", c.Pattern, display.Escape(err.Error()))
	} else if len(found) == 0 {
		fmt.Fprintf(out, "No queue matches %q yet. Check the name with \"trivet queues\".\n", c.Pattern)
		if c.notFound != nil && !strings.Contains(c.Pattern, "*") {
			fmt.Fprintf(out, "(%s)\n", display.Escape(c.notFound.Error())) // it names similar queues
		}
	}
	return found
}
