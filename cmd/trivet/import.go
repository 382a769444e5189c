package main

import (
	"errors"
	"io/fs"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/change"
	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/cmd/trivet/internal/ingest"
	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
	"github.com/trivetdb/trivet/cmd/trivet/internal/move"
	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/textfile"
)

func importCommand() *cobra.Command {
	c, other := &admin.Client{}, &admin.Client{}
	replace, follow := false, false
	cmd := &cobra.Command{
		Use:   "import FILE.rdb | redis://[user:password@]host:port[/db]",
		Short: "Import keys from a Redis server or an RDB file",
		Long: `Copy all keys and function libraries from an RDB file or a running Redis or
Valkey server into a running cluster. Keys keep their expiry times and database
numbers. If the URL names a database, only that database is imported. Use
rediss:// for TLS. If the URL has no password, REDISCLI_AUTH is used.

trivet reads from a server as a replica would. If the server refuses, as managed
services do, trivet falls back to SCAN, DUMP and PTTL, and may miss writes made
during the import. Any node of a Redis Cluster stands for all its shards.
See docs/import.md for migration steps and supported versions.

If a key cannot be written, or not in full, the report says why and the exit
status is 1.

With --follow, the cluster becomes a read-only replica of the server, which may
be another trivet cluster, and keeps applying its writes. The command returns
once the cluster has caught up. Finish with "trivet cutover". The cluster keeps
its own users, unless you pass --users.`,
		Args: cobra.ExactArgs(1),
	}
	options := addDryRunFlag(cmd)
	choice := addUsersFlags(cmd, "the cluster that --follow follows")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		users, err := choice()
		if err != nil {
			return err
		}
		if !follow && users != acl.ImportUnasked {
			return usage.Errorf("--users and --skip-users require --follow; an import without it changes no user")
		}
		if !follow {
			return importOnce(cmd, c, other, args[0], replace, options())
		}
		f := &move.Follow{Primary: other, Replace: replace, Users: users, Out: cmd.OutOrStdout()}
		if err := parseOther(f.Primary, args[0]); err != nil {
			return err
		}
		return changeCluster(cmd, c, options(), f.Look)
	}
	addConnectionFlags(cmd, c)
	addOtherFlags(cmd, other)
	cmd.Flags().BoolVar(&replace, "replace", false, "overwrite existing keys and function libraries; with --follow, delete all of them (default false)")
	cmd.Flags().BoolVar(&follow, "follow", false, "keep following the server as its replica (default false)")
	return cmd
}

func importOnce(cmd *cobra.Command, c, other *admin.Client, from string, replace bool, o change.Options) (err error) {
	progress := &ingest.Progress{Out: cmd.ErrOrStderr(), Terminal: display.IsTerminal(os.Stderr)}
	defer progress.Finish()
	m := &move.Import{Replace: replace, Preview: o.DryRun, Progress: progress, Out: cmd.OutOrStdout()}
	if ingest.IsURL(from) {
		m.Origin, err = parseOrigin(from, other)
	} else {
		m.Source, err = openFile(from)
		path, _ := textfile.ExpandHome(from) // openFile has met the same error
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
			m.Again = func() (ingest.Source, error) { return openFile(from) }
		}
	}
	if err != nil {
		return err
	}
	err = changeCluster(cmd, c, o, m.Look)
	if m.Source != nil {
		m.Source.Close()
	}
	return err
}

// parseOrigin reads a server's URL, and adds the TLS files of the flags.
func parseOrigin(url string, other *admin.Client) (*ingest.Origin, error) {
	origin, err := ingest.ParseURL(url)
	if err != nil {
		return nil, usage.Wrap(err)
	}
	secure := origin.Options().TLSConfig
	other.TLS = secure != nil
	d, err := other.Dialer()
	if err == nil && other.TLS {
		secure.RootCAs, secure.Certificates = d.TLS.RootCAs, d.TLS.Certificates
	}
	return origin, err
}

func openFile(name string) (ingest.Source, error) {
	path, err := textfile.ExpandHome(name)
	if err != nil {
		return nil, err
	}
	src, err := ingest.OpenFile(path)
	if errors.Is(err, fs.ErrNotExist) && input.LooksLikeAddress(name[strings.LastIndex(name, "@")+1:]) {
		return nil, usage.Errorf("there is no such file; to import from a server, write %s", input.Redact("redis://"+name))
	}
	return src, err
}
