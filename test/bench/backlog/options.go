package backlog

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Options select rows and set their sizes. A zero size means its default.
type Options struct {
	Rows              string // separated by commas
	Size              Size   // of the list and the stream
	BackupSize        Size
	Memory            Size  // of a node
	Jobs, RunJobs     int64 // that a library adds, and that it runs
	Keys, JobKeys     int64 // results, and jobs that are written without their library
	Results           int64 // on nodes with a memory limit
	LibraryMemory     Size
	OthersMemory      Size // of a node of RabbitMQ or Kvrocks
	SingleNode        bool
	Before            string // the commit to compare CPU time with
	RabbitMQ, Kvrocks string // binaries
}

// Register defines the options' flags.
func (o *Options) Register(flags *flag.FlagSet) {
	flags.StringVar(&o.Rows, "backlog", "", "measure only these `rows` of the backlog table: all, or some of "+strings.Join(rows(), ","))
	flags.Var(&o.Size, "size", "with -backlog, the `size` of the list and the stream (default: 8GiB; 16MiB with -short)")
	flags.Var(&o.BackupSize, "backup-size", "with -backlog, the `size` of the list to back up and restore (default: 4GiB; 16MiB with -short)")
	flags.Var(&o.Memory, "memory", "with -backlog, the memory `size` of a node (default: 512MiB)")
	flags.Int64Var(&o.Jobs, "jobs", 0, "with -backlog, how many jobs a library adds (default: 2000000; 1000 with -short)")
	flags.Int64Var(&o.RunJobs, "run-jobs", 0, "with -backlog, how many of the jobs a library's workers run (default: all)")
	flags.Int64Var(&o.Keys, "keys", 0, "with -backlog, how many results the row keys stores (default: 5000000; 10000 with -short)")
	flags.Int64Var(&o.Results, "results", 0, "with -backlog, how many results the row results stores (default: 20000000 on 512MiB, 50000000 on 1GiB; 10000 with -short)")
	flags.Int64Var(&o.JobKeys, "job-keys", 0, "with -backlog, how many jobs the row jobkeys stores (default: 25000000; 2000 with -short)")
	flags.Var(&o.LibraryMemory, "library-memory", "with -backlog, the memory `size` of a node for the libraries and the row cpu (default: 1GiB)")
	flags.Var(&o.OthersMemory, "others-memory", "with -backlog, the memory `size` of a node of RabbitMQ or Kvrocks (default: 4GiB)")
	flags.BoolVar(&o.SingleNode, "single-node", false, "with -backlog, run one node of trivet, which shares no cores with other nodes")
	flags.StringVar(&o.Before, "before", "", "the `commit` that goal/cost compares with, as do the rows cpu and keys of -backlog")
	flags.StringVar(&o.RabbitMQ, "rabbitmq", "rabbitmq-server", "the `path` of RabbitMQ's server")
	flags.StringVar(&o.Kvrocks, "kvrocks", "kvrocks", "with -backlog, the `path` of Kvrocks")
}

// Resolve returns the options with every size set and absolute paths. It fails on a mistake that
// would otherwise show only after hours.
func (o Options) Resolve(short bool) (Options, error) {
	if short {
		o.Jobs, o.Keys, o.JobKeys = cmp.Or(o.Jobs, 1000), cmp.Or(o.Keys, 10_000), cmp.Or(o.JobKeys, 2000)
		o.Results = cmp.Or(o.Results, 10_000)
		o.Size, o.BackupSize = cmp.Or(o.Size, 16*mib), cmp.Or(o.BackupSize, 16*mib)
	}
	o.Size, o.BackupSize = cmp.Or(o.Size, goalSize), cmp.Or(o.BackupSize, goalBackupSize)
	o.Memory, o.LibraryMemory, o.OthersMemory = cmp.Or(o.Memory, 512*mib), cmp.Or(o.LibraryMemory, gib), cmp.Or(o.OthersMemory, 4*gib)
	o.Jobs, o.Keys, o.JobKeys = cmp.Or(o.Jobs, goalJobs), cmp.Or(o.Keys, goalKeys), cmp.Or(o.JobKeys, goalJobKeys)
	o.Results = cmp.Or(o.Results, goalResults(o.Memory))
	o.RunJobs = cmp.Or(o.RunJobs, o.Jobs)
	var errs []error
	if o.Jobs < 2 || o.RunJobs < 1 || o.RunJobs > o.Jobs {
		errs = append(errs, errors.New("-jobs must be at least 2, and -run-jobs between 1 and -jobs"))
	}
	if o.Keys < 100 || o.Results < 100 || o.JobKeys < 100 {
		errs = append(errs, errors.New("-keys, -results and -job-keys must be at least 100"))
	}
	if (o.wants("cpu") || o.wants("keys")) && o.Before == "" {
		errs = append(errs, errors.New("the rows cpu and keys need -before COMMIT"))
	}
	errs = append(errs, o.locate("rabbitmq", &o.RabbitMQ), o.locate("kvrocks", &o.Kvrocks))
	return o, errors.Join(errs...)
}

// locate finds the binary of a row, if that row is selected.
func (o Options) locate(row string, binary *string) error {
	if !o.wants(row) {
		return nil
	}
	path, err := exec.LookPath(*binary)
	if err != nil {
		return fmt.Errorf("install %s, or give its path with -%[1]s: %w", row, err)
	}
	*binary, err = filepath.Abs(path)
	return err
}

func (o Options) wants(row string) bool {
	selected := strings.Split(o.Rows, ",")
	return slices.Contains(selected, row) || slices.Contains(selected, "all")
}

// A Size is a number of bytes.
type Size int64

const (
	mib Size = 1 << 20
	gib Size = 1 << 30

	goalSize       = 8 * gib
	goalBackupSize = 4 * gib
	goalJobs       = 2_000_000
)

// Set parses a size such as 512MiB or 8GiB.
func (s *Size) Set(text string) error {
	for suffix, unit := range map[string]Size{"MiB": mib, "GiB": gib} {
		digits, found := strings.CutSuffix(text, suffix)
		if n, err := strconv.ParseUint(digits, 10, 24); found && err == nil && n > 0 {
			*s = Size(n) * unit
			return nil
		}
	}
	return errors.New("use a whole number of MiB or GiB, such as 512MiB")
}

func (s Size) String() string {
	if s >= gib && s%gib == 0 {
		return fmt.Sprintf("%d GiB", s/gib)
	}
	return strings.TrimSuffix(fmt.Sprintf("%.1f", s.in(mib)), ".0") + " MiB"
}

func (s Size) in(unit Size) float64 { return float64(s) / float64(unit) }

func (s Size) jobs() int64 { return int64(s) / jobSize }
