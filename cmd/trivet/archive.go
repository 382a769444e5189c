package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"runtime/debug"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/archive"
	"github.com/trivetdb/trivet/cmd/trivet/internal/backupstore"
	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
	"github.com/trivetdb/trivet/node/backup"
	"github.com/trivetdb/trivet/node/memory"
)

// archiveFlags are those with which "trivet backup" does something else than take one backup.
type archiveFlags struct {
	follow, verify, forget     bool
	retain, baseEvery, workDir string
	readyHTTP                  string
}

func (f *archiveFlags) add(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.follow, "follow", false, "keep a continuous archive in the directory --output (default false)")
	cmd.Flags().StringVar(&f.retain, "retain", "7d", "`duration` for which the archive can restore each second")
	cmd.Flags().StringVar(&f.baseEvery, "base-every", "24h", "longest `duration` between two full copies in the archive")
	cmd.Flags().StringVar(&f.readyHTTP, "ready-http", "", "with --follow, a listen `address` whose /readyz succeeds once this process has stored changes, so that an older archiver can stop (default: none)")
	cmd.Flags().BoolVar(&f.forget, "forget-archive", false, "tell the cluster that it has no archive any more, which ends the alert; deletes nothing (default false)")
	cmd.Flags().BoolVar(&f.verify, "verify", false, "check, without a cluster, that the backup or directory given as an argument restores (default false)")
	addWorkDirFlag(cmd, &f.workDir)
}

func addWorkDirFlag(cmd *cobra.Command, dir *string) {
	cmd.Flags().StringVar(dir, "work-dir", "", "`directory` for data that do not fit into memory while they are read here (default: $TMPDIR or /tmp)")
}

// run reports false if the command is to take a backup.
func (f *archiveFlags) run(cmd *cobra.Command, c *admin.Client, output string) (bool, error) {
	given := cmd.Flags().Changed
	switch {
	case f.follow && f.verify, f.forget && (f.follow || f.verify):
		return true, usage.Errorf("use only one of --follow, --verify and --forget-archive")
	case !f.follow && (given("retain") || given("base-every")):
		return true, usage.Errorf("--retain and --base-every require --follow; for single backups, use --keep")
	case !f.follow && given("ready-http"):
		return true, usage.Errorf("--ready-http requires --follow")
	case (f.follow || f.verify) && (given("keep") || given("format")):
		return true, usage.Errorf("--keep and --format are for taking a single backup; an archive has --retain")
	case f.follow:
		return true, f.keepArchive(cmd, c, output)
	case f.verify:
		return true, explainWork(f.check(cmd, output))
	case f.forget:
		return true, archive.Forget(cmd.Context(), c)
	}
	return false, nil
}

func (f *archiveFlags) keepArchive(cmd *cobra.Command, c *admin.Client, output string) (err error) {
	o := archive.Options{Client: c, Log: slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), nil))}
	if output == "./" && !cmd.Flags().Changed("output") {
		return usage.Errorf("--follow requires --output with a directory or s3://bucket/prefix/")
	}
	if o.Retain, err = archive.ParseRetention(f.retain); err != nil {
		return usage.Errorf("retain %v", err)
	}
	if o.BaseEvery, err = archive.ParseDuration(f.baseEvery); err != nil {
		return usage.Errorf("base-every %v", err)
	}
	if o.Dir, err = backupstore.OpenDir(output); err != nil {
		return err
	}
	reread := func() string {
		password, _ := firstPassword(cmd.Flag("password-file").Value.String()) // or else the first one stays
		return password
	}
	if c.Password != "" && reread() == c.Password {
		c.Reread = reread
	}
	if f.readyHTTP != "" {
		probe, err := serveReadiness(f.readyHTTP)
		if err != nil {
			return err
		}
		defer probe.server.Close()
		o.Ready = func() { probe.ready.Store(true) }
	}
	saveMemory()
	return archive.Follow(cmd.Context(), o)
}

// saveMemory suits the garbage collector to a command that holds data, maybe in a small container.
func saveMemory() {
	debug.SetGCPercent(50)
	memory.TuneGC(slog.New(slog.DiscardHandler))
}

// check verifies a backup, or a directory's archive and backups.
func (f *archiveFlags) check(cmd *cobra.Command, path string) error {
	saveMemory()
	if !isDirectory(cmd, path) {
		return f.checkBackup(cmd, path)
	}
	began := time.Now()
	dir, a, err := openArchive(cmd, path)
	if err != nil {
		return err
	}
	names, err := dir.List(cmd.Context(), "")
	found := !a.Empty()
	for _, name := range names {
		if strings.HasSuffix(name, ".backup") {
			found, err = true, errors.Join(err, f.checkBackup(cmd, dir.Path(name)))
		}
	}
	if !found {
		return errors.Join(err, fmt.Errorf("%s has no archive and no backups", path))
	} else if a.Empty() {
		return err
	}
	if failure := a.Verify(cmd.Context(), f.workDir); failure != nil {
		return errors.Join(err, failure)
	}
	if all := a.Periods(); len(all) > 0 {
		warnIfStale(cmd, began.Sub(all[len(all)-1].To), usualAge+a.Pause())
	}
	fmt.Fprintln(cmd.OutOrStdout(), "The archive restores these periods:")
	return errors.Join(err, printPeriods(cmd.OutOrStdout(), a))
}

func (f *archiveFlags) checkBackup(cmd *cobra.Command, path string) error {
	data, err := openBackup(cmd, path, backup.In(f.workDir))
	if err != nil {
		return err
	}
	defer data.Close()
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s restores %d keys of %s\n", display.Escape(path), data.Keys(), archive.Zoned(data.Header.Time))
	return err
}

func openBackup(cmd *cobra.Command, path string, open backup.Opener) (data backup.Data, _ error) {
	file, err := backupstore.Open(cmd.Context(), path, cmd.InOrStdin())
	if err != nil {
		return data, err
	}
	defer file.Close()
	defer context.AfterFunc(cmd.Context(), func() { file.Close() })()
	in, err := input.CheckBackup(file)
	if err == nil {
		data, err = open(in)
	}
	if err != nil {
		err = fmt.Errorf("read %s: %w", display.Escape(path), err)
	}
	return data, err
}

func explainWork(err error) error {
	if work, ok := errors.AsType[backup.WorkError](err); ok {
		return fmt.Errorf("cannot keep the data in a temporary directory; name one with enough space with --work-dir: %w", work)
	}
	return err
}

// isDirectory also knows an archive on S3 without the final slash.
func isDirectory(cmd *cobra.Command, path string) bool {
	if is := backupstore.IsDir(path); is || !strings.HasPrefix(path, "s3://") {
		return is
	}
	_, a, err := openArchive(cmd, path)
	return err == nil && !a.Empty()
}

func openArchive(cmd *cobra.Command, path string) (backupstore.Dir, *archive.Archive, error) {
	dir, err := backupstore.OpenDir(path)
	if err != nil {
		return nil, nil, err
	}
	a, err := archive.Open(cmd.Context(), dir)
	return dir, a, err
}

func printPeriods(out io.Writer, a *archive.Archive) error {
	t := display.Table{Header: []string{"FROM", "TO", "CLUSTER"}}
	for _, p := range a.Periods() {
		t.Add(p.From.Format(time.RFC3339), p.To.Format(time.RFC3339), p.Cluster)
	}
	err := t.Print(out, true)
	if len(a.Periods()) == 0 {
		err = errors.New("the archive has no base, so nothing can be restored; see the archiver's log")
	}
	gaps, lost := a.Gaps()
	for _, gap := range gaps {
		fmt.Fprintln(out, gap)
	}
	return errors.Join(err, lost)
}

func listArchive(cmd *cobra.Command, a *archive.Archive) error {
	out := cmd.OutOrStdout()
	fmt.Fprintln(out, `Recoverable periods, if the files are intact ("trivet backup --verify" checks that):`)
	failure := printPeriods(out, a)
	if all := a.Periods(); len(all) > 0 {
		warnIfStale(cmd, time.Since(all[len(all)-1].To), usualAge+a.Pause())
	}
	events, err := a.Events(cmd.Context())
	t := display.Table{Header: []string{"TIME", "AT", "EVENT"}}
	for _, e := range events {
		t.Add(e.Time.Local().Format(time.RFC3339), "before:"+e.ID, e.Text)
	}
	if len(events) > 0 {
		fmt.Fprintln(out, "\nThe latest flushes and purges:")
		err = errors.Join(err, t.Print(out, true))
		fmt.Fprintln(out, archive.EventsNote)
	}
	fmt.Fprintln(out, "\nNothing was restored. Choose a moment with --at. New events take a few seconds to appear.")
	return errors.Join(failure, err)
}
