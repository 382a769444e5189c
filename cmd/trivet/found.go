package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node"
	"github.com/trivetdb/trivet/node/backup"
)

// foundingFlags are those with which "trivet serve" fills its data directory instead of running.
type foundingFlags struct{ source, at, users string }

var userChoices = map[string]acl.Import{"": acl.ImportUnasked, "take": acl.ImportAll, "skip": acl.ImportNone}

func (f *foundingFlags) add(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.source, "restore", "", "fill the empty data directory from this backup `file`, archive directory, - or s3:// URL, and exit; the node is then the only voter of a new cluster (default: none)")
	flags.StringVar(&f.at, "restore-at", "", "the archive's moment: a `time` in RFC 3339, '10m ago', before:EVENT, after:EVENT or latest (default: none)")
	flags.StringVar(&f.users, "restore-users", "", "take keeps the backup's users, but a configured password stays; skip leaves them out even if the node has no password (default: they are left out)")
	completeChoices(cmd, "restore-users", "take", "skip")
}

func (f *foundingFlags) check(cmd *cobra.Command) error {
	_, known := userChoices[f.users]
	switch {
	case !known:
		return fmt.Errorf("restore-users %q: use take or skip", f.users)
	case f.source == "" && (f.at != "" || f.users != "" || cmd.Flags().Changed("restore")):
		return errors.New("restore is empty: name a backup or an archive")
	}
	return nil
}

func (f *foundingFlags) run(cmd *cobra.Command, cfg node.Config) error {
	load, err := f.loader(cmd)
	if err != nil {
		return err
	}
	saveMemory()
	done, err := node.Found(cfg, userChoices[f.users], load)
	if err != nil && cmd.Context().Err() != nil {
		return errors.New("the restore was interrupted: run it again")
	}
	if err != nil {
		return err
	}
	out := cmd.OutOrStdout()
	fmt.Fprintf(out, "restored %d keys into %s\n", done.Keys, display.Escape(cfg.DataDir))
	if len(done.LeftOut) > 0 {
		fmt.Fprintf(out, "These users were left out, since --restore-users is not take: %s\n", display.Escape(strings.Join(done.LeftOut, ", ")))
	}
	_, err = fmt.Fprintln(out, "Start this node without --restore, and then the others with empty data directories.")
	return err
}

// loader returns what reads the source.
func (f *foundingFlags) loader(cmd *cobra.Command) (func(backup.Opener) (backup.Data, error), error) {
	if f.at == "" {
		if isDirectory(cmd, f.source) {
			return nil, usage.Errorf("%s is a directory: name a backup, or an archive's moment with --restore-at; trivet restore %[1]s lists them", display.Escape(f.source))
		}
		return func(open backup.Opener) (backup.Data, error) { return openBackup(cmd, f.source, open) }, nil
	}
	if info, err := os.Stat(f.source); err == nil && !info.IsDir() {
		return nil, usage.Errorf("%s is a backup, which has only one moment: remove --restore-at", display.Escape(f.source))
	}
	_, a, err := openArchive(cmd, f.source)
	if err != nil {
		return nil, err
	}
	r := &restoring{cmd: cmd, began: time.Now()}
	moment, err := r.moment(a, f.at, false)
	return func(open backup.Opener) (backup.Data, error) { return r.rebuild(a, moment, open) }, err
}
