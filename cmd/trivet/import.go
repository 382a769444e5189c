package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/spf13/cobra"

	"github.com/trivetdb/trivet/cmd/trivet/ingest"
	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
	"github.com/trivetdb/trivet/cmd/trivet/internal/move"
	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
	"github.com/trivetdb/trivet/node/textfile"
)

func importCommand() *cobra.Command {
	c := &admin.Client{}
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
during the import. See docs/import.md for migration steps and supported
versions.

If a key cannot be written, or not in full, the report says why and the exit
status is 1.

With --follow, the cluster becomes a read-only replica of the server, which may
be another trivet cluster, and keeps applying its writes. The command returns
once the cluster has caught up. Finish with "trivet cutover".`,
		Args: exactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !follow {
				return importFrom(cmd, c, args[0], replace)
			}
			primary := &admin.Client{}
			if err := parseOther(primary, args[0]); err != nil {
				return err
			}
			return move.Follow(cmd.Context(), c, primary, replace, cmd.OutOrStdout())
		},
	}
	addConnectionFlags(cmd, c)
	cmd.Flags().BoolVar(&replace, "replace", false, "overwrite existing keys and function libraries; with --follow, delete all of them (default false)")
	cmd.Flags().BoolVar(&follow, "follow", false, "keep following the server as its replica (default false)")
	return cmd
}

// importTime is how long a node may take to answer a pipeline. A large value has to reach
// the disks first.
const importTime = time.Minute

// importFrom prints the report in any case. The error decides the exit status.
func importFrom(cmd *cobra.Command, c *admin.Client, from string, replace bool) error {
	ctx := cmd.Context()
	d, err := c.Dialer()
	if err != nil {
		return err
	}
	progress := &ingest.Progress{Out: cmd.ErrOrStderr(), Terminal: display.IsTerminal(os.Stderr)}
	defer progress.Finish()
	src, err := openSource(cmd, from, progress)
	if ctx.Err() != nil {
		return errors.New("stopped; nothing was written yet")
	}
	if err != nil {
		return err
	}
	defer src.Close()
	to := ingest.Target{Addresses: c.Addresses, Replace: replace, Client: func(addr string, db int) *redis.Client {
		opt := d.Options(addr)
		opt.DB, opt.ReadTimeout, opt.WriteTimeout = db, importTime, importTime
		return redis.NewClient(opt)
	}}
	report, err := ingest.Run(ctx, src, to, progress)
	progress.Finish()
	report.Print(cmd.OutOrStdout())
	switch {
	case err != nil && ctx.Err() != nil:
		return errors.New("stopped after writing the keys listed above; to continue, import again with --replace")
	case errors.Is(err, ingest.ErrFile):
		return fmt.Errorf("not all of the file was imported: %w", err)
	case err != nil:
		return fmt.Errorf("the import stopped before everything was written; import again with --replace: %w", err)
	}
	if n := report.Failures(); n > 0 {
		return fmt.Errorf("%d failed; see above", n)
	}
	return nil
}

func openSource(cmd *cobra.Command, from string, p *ingest.Progress) (ingest.Source, error) {
	if !ingest.IsURL(from) {
		return openFile(from)
	}
	origin, err := ingest.ParseURL(from)
	if err != nil {
		return nil, usage.Wrap(err)
	}
	return origin.Open(cmd.Context(), p)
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
