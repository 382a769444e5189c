package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/change"
	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
	"github.com/trivetdb/trivet/cmd/trivet/internal/move"
	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
)

// parseOther completes how to reach the server on the other side of a link from its URL.
func parseOther(other *admin.Client, text string) error {
	if !input.IsURL(text) {
		return usage.Errorf("name the other server by a URL, such as redis://host:6379")
	}
	u, err := input.RedisURL(text)
	switch {
	case err != nil:
		return usage.Wrap(err)
	case strings.Trim(u.Path, "/") != "" || u.RawQuery != "":
		return usage.Errorf("replication covers all databases: remove what follows the port in the URL")
	}
	password, named := u.User.Password()
	if other.User = u.User.Username(); !named && os.Getenv("REDISCLI_AUTH") == "" { // as redis-cli reads it
		other.User, password = "", other.User
	}
	other.Password, other.TLS = cmp.Or(password, os.Getenv("REDISCLI_AUTH")), u.Scheme == "rediss"
	other.Addresses = []string{net.JoinHostPort(cmp.Or(u.Hostname(), "localhost"), cmp.Or(u.Port(), "6379"))}
	return nil
}

// changeCluster connects to a cluster, and prints or carries out the plan that look makes for it.
func changeCluster(cmd *cobra.Command, c *admin.Client, o change.Options, look func(context.Context, *move.Side) (*change.Plan, error)) error {
	cluster, err := move.Open(cmd.Context(), c)
	if err != nil {
		return err
	}
	defer cluster.Close()
	return change.Run(cmd.Context(), o, func(ctx context.Context) (*change.Plan, error) { return look(ctx, cluster) })
}

// betweenSides defines a command that works on the cluster and on the server that its argument names.
func betweenSides(cmd *cobra.Command, o *admin.Client, run func(cluster, other *move.Side) error) *cobra.Command {
	c := &admin.Client{}
	cmd.Args = cobra.ExactArgs(1)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := parseOther(o, args[0]); err != nil {
			return err
		}
		cluster, err := move.Open(cmd.Context(), c)
		if err != nil {
			return err
		}
		defer cluster.Close()
		other, err := move.OpenOther(cmd.Context(), o)
		if err != nil {
			return err
		}
		defer other.Close()
		return run(cluster, other)
	}
	addConnectionFlags(cmd, c)
	addOtherFlags(cmd, o)
	return cmd
}

func addOtherFlags(cmd *cobra.Command, o *admin.Client) {
	cmd.Flags().StringVar(&o.CAFile, "other-cacert", "", "CA certificate file for verifying the other server (default: the system's CAs)")
	cmd.Flags().StringVar(&o.CertFile, "other-cert", "", "client certificate file, if the other server requires one (default: none)")
	cmd.Flags().StringVar(&o.KeyFile, "other-key", "", "private key file for --other-cert (default: none)")
}

var withDatabase = regexp.MustCompile(`^(.+://[^/]+)/(\d{1,5})$`)

func verifyCommand() *cobra.Command {
	v := &move.Verifier{}
	cmd := &cobra.Command{
		Use: "verify redis://[user:password@]host:port[/db]", Short: "Compare the cluster with a Redis or another cluster, key by key",
		Long: `Compare the keys, values, expiry times and function libraries of the cluster with
those of another server. If one side follows the other, writes may go on: a key
that differs is read again once the replica has caught up. A key that never
holds still is listed as not compared, unless --pause is given. Any node of a
Redis Cluster stands for all its shards.

The exit status is 1 if anything differs.`,
	}
	cmd.Flags().DurationVar(&v.Pause, "pause", 0, "pause the primary's writes for up to this long for each key that keeps changing (default 0s)")
	cmd.PreRun = func(_ *cobra.Command, args []string) { // a link has all databases, but an import may have had one
		if m := withDatabase.FindStringSubmatch(args[0]); m != nil {
			db, _ := strconv.Atoi(m[2]) // it has few digits
			args[0], v.Databases = m[1], []int{db}
		}
	}
	return betweenSides(cmd, &admin.Client{}, func(cluster, other *move.Side) error {
		v.A, v.B, v.Out = other, cluster, cmd.OutOrStdout()
		r, err := v.Run(cmd.Context())
		if err != nil {
			return err
		}
		fmt.Fprintf(v.Out, "%d keys, %d different, %d not compared\n", r.Keys, r.Different, r.Busy)
		if r.Different > 0 {
			return errors.New("the two sides differ")
		}
		return nil
	})
}

func cutoverCommand() *cobra.Command {
	c := &move.Cutover{}
	o, sentinel := &admin.Client{}, ""
	cmd := &cobra.Command{
		Use: "cutover redis://[user:password@]host:port", Short: "Move the writes from the cluster's primary to the cluster, or back",
		Long: `Pause writes at the primary, wait until the cluster has all of them, make the
primary refuse writes, and make the cluster writable. Then disconnect the
primary's clients. With --back the roles are swapped: the other server follows
the cluster, and becomes the primary.

The two sides are never writable at once. Redis's users come along, and a Redis
that Sentinels watch needs --sentinel. If a step fails, or you interrupt the
command, it says which side is writable. The exit status is also 1 if it has
disconnected a client in the middle of a write. See docs/import.md.`,
		Example: `  trivet cutover redis://redis:6379 --reverse trivet:6379 --switch ./repoint
  trivet cutover redis://redis:6379 --sentinel redis://sentinel:26379 --dry-run
  trivet cutover redis://redis:6379 --back`,
	}
	cmd.Flags().StringVar(&c.Reverse, "reverse", "", "host:port at which the old primary follows the new one afterwards (default: none; with --back, the URL's)")
	cmd.Flags().BoolVar(&c.Back, "back", false, "move the writes from the cluster to the other server (default false)")
	cmd.Flags().StringVar(&c.Switch.Command, "switch", "", "shell command that sends new connections to the new primary; it runs before clients are disconnected, and must not wait for a write (default: none)")
	cmd.Flags().DurationVar(&c.Switch.Timeout, "switch-timeout", 30*time.Second, "how long the --switch command may take")
	cmd.Flags().BoolVar(&c.Finish, "finish", false, "complete a cutover that was killed after it had made the new primary writable (default false)")
	cmd.Flags().DurationVar(&c.Timeout, "timeout", 5*time.Second, "how long to wait for the replica, and for jobs on their way to workers, before giving up")
	cmd.Flags().BoolVar(&c.Abort, "abort", false, "undo a cutover that was killed before it had made the new primary writable (default false)")
	cmd.Flags().StringVar(&sentinel, "sentinel", "", "URL of a Sentinel that watches the Redis; all its Sentinels forget the group, or with --back watch it again (default: none)")
	cmd.Flags().BoolVar(&c.SkipUsers, "skip-users", false, "copy no users, and go on although clients could not log in at the new primary as they do now (default false)")
	cmd.Flags().BoolVar(&c.ClientsRetry, "clients-retry", false, "all clients send a write again after losing their connection, so the cutover may disconnect them in the middle of one (default false)")
	cmd.Flags().BoolVar(&c.VolatileFence, "volatile-fence", false, "go on although Redis cannot save its settings with CONFIG REWRITE, so that a restart undoes the cutover there (default false)")
	cmd.Flags().BoolVar(&c.Force, "force", false, "go on although what Redis cannot hold stays behind, clients may lose jobs or writes, the old primary loses late writes, or the --reverse address seems wrong (default false)")
	options := addDryRunFlag(cmd)
	cmd.PreRunE = func(*cobra.Command, []string) (err error) {
		switch host, port, _ := net.SplitHostPort(c.Reverse); {
		case c.Reverse != "" && (host == "" || strings.Trim(port, "0123456789") != "" || port == ""):
			return usage.Errorf("reverse %q: use host:port", c.Reverse)
		case c.Switch.Timeout <= 0:
			return usage.Errorf("switch-timeout %v: use more than 0", c.Switch.Timeout)
		case c.Finish && c.Abort:
			return usage.Errorf("use either --finish or --abort")
		case sentinel != "":
			c.Sentinels, err = parseSentinel(sentinel, *o)
		}
		return err
	}
	return betweenSides(cmd, o, func(cluster, other *move.Side) error {
		c.Cluster, c.Other, c.Switch.Out = cluster, other, cmd.ErrOrStderr()
		return change.Run(cmd.Context(), options(), c.Look)
	})
}

// parseSentinel reads a Sentinel's URL or address. It has the TLS files of the other side, but not its password.
func parseSentinel(text string, other admin.Client) (*admin.Client, error) {
	if !input.IsURL(text) {
		text = "redis://" + text
	}
	u, err := input.RedisURL(text)
	if err != nil {
		return nil, usage.Wrap(err)
	}
	c := admin.Client{Addresses: []string{net.JoinHostPort(cmp.Or(u.Hostname(), "localhost"), cmp.Or(u.Port(), "26379"))}, TLS: u.Scheme == "rediss"}
	if password, named := u.User.Password(); named {
		c.User, c.Password = u.User.Username(), password
	} else {
		c.Password = u.User.Username()
	}
	if c.TLS {
		c.CAFile, c.CertFile, c.KeyFile = other.CAFile, other.CertFile, other.KeyFile
	}
	return &c, nil
}

func promoteCommand() *cobra.Command {
	c, force := &admin.Client{}, false
	cmd := &cobra.Command{
		Use: "promote", Short: "Make a standby writable, without its primary", Args: noArgs,
		Long: `Stop following the primary and accept writes. It prints how far behind the
cluster was: what the primary acknowledged after that time may be lost.

This does not stop the primary, so it refuses while the primary answers. Then
use "trivet cutover". See docs/standby.md.`,
	}
	options := addDryRunFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return changeCluster(cmd, c, options(), func(ctx context.Context, cluster *move.Side) (*change.Plan, error) {
			return move.Promote(ctx, cluster, force)
		})
	}
	addConnectionFlags(cmd, c)
	cmd.Flags().BoolVar(&force, "force", false, "promote even while the primary answers, as in a drill, or with the incomplete data of a full sync from a Redis (default false)")
	return cmd
}
