package backlog

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Options select rows and set their sizes. A zero size means its default.
type Options struct {
	Rows       string // separated by commas
	Size       Size   // of the list and the stream
	BackupSize Size
	Memory     Size // of a node
}

// Register defines the options' flags.
func (o *Options) Register(flags *flag.FlagSet) {
	flags.StringVar(&o.Rows, "backlog", "", "measure only these `rows` of the backlog table: all, or some of "+strings.Join(rows(), ","))
	flags.Var(&o.Size, "size", "with -backlog, the `size` of the list and the stream (default: 8GiB; 16MiB with -short)")
	flags.Var(&o.BackupSize, "backup-size", "with -backlog, the `size` of the list to back up and restore (default: 4GiB; 16MiB with -short)")
	flags.Var(&o.Memory, "memory", "with -backlog, the memory `size` of a node (default: 512MiB)")
}

// WithDefaults returns the options with every size set.
func (o Options) WithDefaults(short bool) Options {
	if short {
		o.Size, o.BackupSize = cmp.Or(o.Size, 16*mib), cmp.Or(o.BackupSize, 16*mib)
	}
	o.Size, o.BackupSize = cmp.Or(o.Size, goalSize), cmp.Or(o.BackupSize, goalBackupSize)
	o.Memory = cmp.Or(o.Memory, 512*mib)
	return o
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
