package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/archive"
	"github.com/trivetdb/trivet/cmd/trivet/internal/backupstore"
	"github.com/trivetdb/trivet/cmd/trivet/internal/change"
	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/cmd/trivet/internal/jobs"
	"github.com/trivetdb/trivet/cmd/trivet/internal/move"
	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/backup"
	"github.com/trivetdb/trivet/node/queues"
)

// A restoring is one call of "trivet restore".
type restoring struct {
	cmd                 *cobra.Command
	client              admin.Client
	options             func() change.Options
	users               func() (acl.Import, error)
	part                queues.Restore
	at, output, workDir string
	until               string
	shadowed            []string // see queues.Arrivals
	began               time.Time
	force, yes          bool
}

func restoreCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "restore FILE | DIRECTORY/ | - | s3://bucket/key", Short: "Restore a queue or everything, from a backup or an archive",
		Long: `Restore a backup's keys, settings and functions to every node of a
running cluster. If the cluster already has keys, the restore is refused unless
you pass --force, which replaces all of them. Nothing changes until the whole
backup has been received and verified. The cluster keeps its users, unless you
pass --users.

Given the directory of an archive, list what it can restore, or with --at restore
one moment. With --queue, --db or --match, only add what is missing of that to the
cluster, and leave everything else as it is.

Each node needs free disk space of over twice the backup's size. To start a new
cluster with one copy of the data, use "trivet serve --restore".`,
		Example: "  trivet restore all.backup\n  trivet restore /archive/\n  trivet restore /archive/ --at '10m ago' --queue bull:mail",
		Args:    cobra.ExactArgs(1),
	}
	r := &restoring{cmd: cmd, began: time.Now(), options: addDryRunFlag(cmd), users: addUsersFlags(cmd, "the backup")}
	cmd.RunE = func(_ *cobra.Command, args []string) error { return explainWork(r.run(args[0])) }
	addConnectionFlags(cmd, &r.client)
	flags := cmd.Flags()
	flags.BoolVar(&r.force, "force", false, "replace all existing data in the cluster (default false)")
	flags.StringVar(&r.at, "at", "", "the archive's moment: a `time` in RFC 3339, '10m ago', before:EVENT, after:EVENT or latest (default: list them)")
	flags.StringVar(&r.until, "until", "", "with --queue, also restore the jobs that arrived between --at and this `time` (default: none)")
	flags.StringVar(&r.output, "output", "", "write that moment to this backup `file` (default: restore it into the cluster)")
	flags.StringArrayVar(&r.part.Queues, "queue", nil, "restore only the queue with this `name`; may be repeated (default: everything)")
	flags.StringVar(&r.part.Library, "library", "", "the queue's library, if several use its name (default: any)")
	flags.IntVar(&r.part.DB, "db", 0, "restore only this database, or look there for --queue and --match (default: 0 for those)")
	flags.StringVar(&r.part.Match, "match", "", "restore only the keys that match this `pattern` (default: everything)")
	flags.BoolVar(&r.part.Again, "again", false, "also add what an earlier --queue, --db or --match has restored (default false)")
	flags.BoolVar(&r.yes, "yes", false, "do not ask before --queue, --db or --match, and let --force go on if the archive is behind (default false)")
	addWorkDirFlag(cmd, &r.workDir)
	for _, name := range []string{"at", "until", "db", "library", "match"} {
		flag := flags.Lookup(name)
		flag.Value = onceValue{flag.Value, flag}
	}
	return cmd
}

// A onceValue refuses a second value, which would silently replace the first.
type onceValue struct {
	pflag.Value
	flag *pflag.Flag
}

func (v onceValue) Set(text string) error {
	if v.flag.Changed {
		return errors.New("it takes one value; run the command once for each")
	}
	return v.Value.Set(text)
}

// given reports whether one of the flags is on the command line. Variables such as TRIVET_DB are set for other commands, and
// must not change what this one does.
func (r *restoring) given(flags ...string) bool {
	return slices.ContainsFunc(flags, r.cmd.Flags().Changed)
}

func (r *restoring) partial() bool { return r.given("queue", "db", "match") }

func (r *restoring) checkFlags() error {
	switch {
	case r.partial() && r.given("force", "output"):
		return usage.Errorf("--queue, --db and --match add to the running cluster and replace nothing; leave out --force and --output")
	case r.given("users", "skip-users") && (r.partial() || r.given("output")):
		return usage.Errorf("--users and --skip-users are for a restore of everything; --queue, --db, --match and --output change no user")
	case r.given("queue") && r.given("match"):
		return usage.Errorf("use either --queue or --match")
	case r.given("match") && r.part.Match == "", r.given("at") && r.at == "", slices.Contains(r.part.Queues, ""):
		return usage.Errorf("--at, --queue and --match cannot be empty")
	case r.given("until") && (!r.given("at") || !r.given("queue")):
		return usage.Errorf("--until requires --at and --queue")
	case r.given("again") && !r.partial(), r.given("library") && !r.given("queue"):
		return usage.Errorf("--again requires --queue, --db or --match, and --library requires --queue")
	case r.given("output") && r.given("force", "dry-run"):
		return usage.Errorf("--output writes a file and changes no cluster; leave out --force and --dry-run")
	case r.partial() && (r.part.DB < 0 || r.part.DB >= jobs.Databases):
		return usage.Errorf("db %d: use 0 to %d", r.part.DB, jobs.Databases-1)
	}
	_, err := r.users()
	return err
}

func (r *restoring) run(path string) error {
	if err := r.checkFlags(); err != nil {
		return err
	}
	if isDirectory(r.cmd, path) || r.given("at") && strings.HasPrefix(path, "s3://") {
		if _, a, err := openArchive(r.cmd, path); err != nil {
			return err
		} else if !a.Empty() {
			return r.fromArchive(a)
		} else if strings.HasPrefix(path, "s3://") {
			return fmt.Errorf("%s has no archive; to restore a backup, name its key", path)
		}
	}
	if r.given("at", "output") {
		return usage.Errorf("--at and --output are for an archive, which trivet backup --follow keeps; %s is not one", path)
	}
	if r.partial() {
		return r.addPart(func() (backup.Data, error) { return openBackup(r.cmd, path, backup.In(r.workDir)) })
	}
	in, err := backupstore.Open(r.cmd.Context(), path, r.cmd.InOrStdin())
	if err != nil {
		return err
	}
	defer in.Close()
	return r.replaceAll(in)
}

func (r *restoring) fromArchive(a *archive.Archive) error {
	notes := r.cmd.ErrOrStderr()
	if r.at == "" {
		if err := listArchive(r.cmd, a); err != nil || !r.partial() && !r.given("force", "output") {
			return err
		}
		return usage.Errorf("a restore from an archive requires --at")
	}
	moment, err := r.moment(a, r.at, false)
	if err != nil {
		return err
	}
	rebuild := func() (backup.Data, error) { return r.rebuild(a, moment, backup.In(r.workDir)) }
	saveMemory()
	switch {
	case r.given("until"):
		until, err := r.moment(a, r.until, true)
		if err != nil {
			return err
		}
		return r.addPart(func() (backup.Data, error) {
			fmt.Fprintln(notes, "Collecting the jobs that arrived until", display.Escape(until.String()))
			return r.withArrivals(a, moment, until.Inclusive(a), rebuild)
		})
	case r.partial():
		r.noteAccident(a, moment)
		return r.addPart(rebuild)
	case r.given("output"):
		return r.writeFile(rebuild)
	}
	data, err := rebuild()
	if err != nil {
		return change.Refuse(err)
	}
	defer data.Close()
	in, out := io.Pipe()
	var saving sync.WaitGroup
	saving.Go(func() { out.CloseWithError(data.Save(out, queues.IsBookkeeping)) })
	defer saving.Wait()
	defer in.Close()
	return r.replaceAll(in)
}

func (r *restoring) rebuild(a *archive.Archive, moment archive.Moment, open backup.Opener) (backup.Data, error) {
	notes := r.cmd.ErrOrStderr()
	fmt.Fprintln(notes, "Reading the data of", display.Escape(moment.String()))
	data, err := a.Rebuild(r.cmd.Context(), moment, open, func(err error) { fmt.Fprintf(notes, "Trying an older base, because %v\n", err) })
	if err == nil && moment == (archive.Moment{}) {
		r.noteLatest(data.Time(), usualAge+a.Pause())
	}
	return data, err
}

// moment reads a flag's value, and waits until the archive has it. "latest" waits only as the end of a period: otherwise
// it could come to include the mistake.
func (r *restoring) moment(a *archive.Archive, text string, end bool) (archive.Moment, error) {
	m, err := a.Moment(r.cmd.Context(), text, r.began)
	if err == nil && (end || m != archive.Moment{}) {
		err = a.Await(r.cmd.Context(), m, r.began)
	}
	return m, err
}

// noteLatest says what "latest" has turned out to be.
func (r *restoring) noteLatest(t time.Time, usual time.Duration) {
	fmt.Fprintln(r.cmd.ErrOrStderr(), "That is", archive.Zoned(t))
	warnIfStale(r.cmd, r.began.Sub(t), usual)
}

// noteAccident names a flush, or a deletion in one of the queues, that may be a better moment.
func (r *restoring) noteAccident(a *archive.Archive, m archive.Moment) {
	events, _ := a.Events(r.cmd.Context()) // later damage does not concern this restore
	for _, e := range events {
		if m.Misses(e) && (e.Flush || slices.ContainsFunc(r.part.Queues, func(name string) bool { return strings.Contains(e.Text, name) })) {
			fmt.Fprintf(r.cmd.ErrOrStderr(), "Warning: that moment may lack jobs that were there at %s, before the %s. Use --at before:%s for those.\n",
				archive.Zoned(e.Time), display.Escape(e.Text), e.ID)
			return
		}
	}
}

// usualAge is how far a working archiver may be behind.
const usualAge = 15 * time.Second

func warnIfStale(cmd *cobra.Command, age, usual time.Duration) {
	if age > usual {
		fmt.Fprintf(cmd.ErrOrStderr(), "Warning: the archive ends %v ago, so it lacks all newer jobs. Check that the archiver is running.\n", age.Round(time.Second))
	}
}

func (r *restoring) replaceAll(in io.Reader) error {
	users, _ := r.users() // checkFlags has checked it
	all := &move.Restore{Client: &r.client, Users: users, Force: r.force, Final: r.yes, Preview: r.options().DryRun}
	if err := all.Read(in); err != nil {
		return err
	}
	return changeCluster(r.cmd, &r.client, r.options(), all.Look)
}

func (r *restoring) writeFile(open func() (backup.Data, error)) error {
	if old, err := os.Stat(r.output); err == nil && old.Mode().IsRegular() && old.Size() > 0 {
		return usage.Errorf("%s exists; remove it, or choose another name", display.Escape(r.output))
	}
	to, err := backupstore.NewDestination(r.output, 0, r.cmd.OutOrStdout())
	if err != nil {
		return err
	}
	data, err := open()
	if err != nil {
		return err
	}
	defer data.Close()
	save := func(w io.Writer) error { return data.Save(w, queues.IsBookkeeping) }
	if err = to.Save(r.cmd.Context(), data.Bytes, save); err == nil {
		fmt.Fprintf(r.cmd.ErrOrStderr(), "wrote %d keys to %s\n", data.Keys(), to.Name())
	}
	return err
}

func (r *restoring) addPart(open func() (backup.Data, error)) error {
	saveMemory()
	if !r.given("queue") {
		r.part.Queues = nil
	}
	if !r.given("match") {
		r.part.Match = "*"
	}
	part := jobs.Restore{Restore: r.part, Client: &r.client, Out: r.cmd.OutOrStdout(), DryRun: r.options().DryRun}
	if !r.yes {
		part.Ask = func(question string) bool { return confirmed(r.cmd, question) }
	}
	if err := part.CheckCluster(r.cmd.Context()); err != nil { // reading the data may take long
		return change.Refuse(err)
	}
	data, err := open()
	if err != nil {
		return change.Refuse(err)
	}
	defer data.Close()
	part.Restore = r.part // open may have found its queues
	part.Then, part.Period, part.Shadowed = queues.Run(data.Run).Do, r.given("until"), r.shadowed
	if err = part.Execute(r.cmd.Context()); errors.Is(err, queues.ErrNotFound) || errors.Is(err, queues.ErrInvalid) {
		return errors.New(lookupHints.Replace(err.Error()))
	}
	return err
}
