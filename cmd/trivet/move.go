package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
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

// betweenSides defines a command that works on the cluster and on the server that its argument names.
func betweenSides(cmd *cobra.Command, run func(cluster, other *move.Side) error) *cobra.Command {
	c, o := &admin.Client{}, &admin.Client{}
	cmd.Args = exactArgs(1)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := parseOther(o, args[0]); err != nil {
			return err
		}
		cluster, err := move.Open(cmd.Context(), c)
		if err != nil {
			return err
		}
		defer cluster.Close()
		other, err := move.Open(cmd.Context(), o)
		if err != nil {
			return err
		}
		defer other.Close()
		return run(cluster, other)
	}
	addConnectionFlags(cmd, c)
	cmd.Flags().StringVar(&o.CAFile, "other-cacert", "", "CA certificate file for verifying the other server (default: the system's CAs)")
	cmd.Flags().StringVar(&o.CertFile, "other-cert", "", "client certificate file, if the other server requires one (default: none)")
	cmd.Flags().StringVar(&o.KeyFile, "other-key", "", "private key file for --other-cert (default: none)")
	return cmd
}

func verifyCommand() *cobra.Command {
	v := &move.Verifier{}
	cmd := &cobra.Command{
		Use: "verify redis://[user:password@]host:port", Short: "Compare the cluster with a Redis or another cluster, key by key",
		Long: `Compare the keys, values, expiry times and function libraries of the cluster with
those of another server. If one side follows the other, writes may go on: a key
that differs is read again once the replica has caught up. A key that never
holds still is listed as not compared, unless --pause is given.

The exit status is 1 if anything differs.`,
	}
	cmd.Flags().DurationVar(&v.Pause, "pause", 0, "pause the primary's writes for up to this long for each key that keeps changing (default 0s)")
	return betweenSides(cmd, func(cluster, other *move.Side) error {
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
	back, command := false, ""
	cmd := &cobra.Command{
		Use: "cutover redis://[user:password@]host:port", Short: "Move the writes from the cluster's primary to the cluster, or back",
		Long: `Pause writes at the primary, wait until the cluster has all of them, make the
primary refuse writes, and make the cluster writable. Then disconnect the
primary's clients. With --back the roles are swapped: the other server follows
the cluster, and becomes the primary.

The two sides are never writable at once. If a step fails, or you interrupt the
command, it says which side is writable. See docs/import.md.`,
		Example: `  trivet cutover redis://redis:6379 --reverse trivet:6379 --switch ./repoint
  trivet cutover redis://redis:6379 --back`,
	}
	cmd.Flags().StringVar(&c.Reverse, "reverse", "", "host:port at which the old primary follows the new one afterwards, with the credentials that this command uses (default: none; with --back, the URL's)")
	cmd.Flags().BoolVar(&back, "back", false, "move the writes from the cluster to the other server (default false)")
	cmd.Flags().StringVar(&command, "switch", "", "shell command that sends new connections to the new primary; it runs before clients are disconnected (default: none)")
	cmd.Flags().DurationVar(&c.SwitchTimeout, "switch-timeout", 30*time.Second, "how long the --switch command may take")
	cmd.Flags().BoolVar(&c.Finish, "finish", false, "complete a cutover that was killed after it had made the new primary writable (default false)")
	cmd.Flags().DurationVar(&c.Timeout, "timeout", 5*time.Second, "how long to wait for the replica before giving up")
	return betweenSides(cmd, func(cluster, other *move.Side) error {
		if c.From, c.To, c.Out = other, cluster, cmd.OutOrStdout(); back {
			c.From, c.To, c.Reverse = cluster, other, cmp.Or(c.Reverse, other.Addr)
		}
		if host, _, _ := net.SplitHostPort(c.Reverse); c.Reverse != "" && host == "" {
			return usage.Errorf("reverse %q: use host:port", c.Reverse)
		}
		if c.SwitchTimeout <= 0 {
			return usage.Errorf("switch-timeout %v: use more than 0", c.SwitchTimeout)
		}
		if command != "" {
			c.Switch = func(ctx context.Context) error {
				shell := exec.CommandContext(ctx, "sh", "-c", command)
				shell.Stdout, shell.Stderr = cmd.ErrOrStderr(), cmd.ErrOrStderr()
				if err := shell.Run(); err != nil {
					return fmt.Errorf("the --switch command has failed: %w", err)
				}
				return nil
			}
		}
		return c.Run(cmd.Context())
	})
}

func promoteCommand() *cobra.Command {
	c, force := &admin.Client{}, false
	cmd := &cobra.Command{
		Use: "promote", Short: "Make a standby writable, without its primary", Args: noArgs,
		Long: `Stop following the primary and accept writes. It prints how far behind the
cluster was: what the primary acknowledged after that time may be lost.

This does not stop the primary. If that still runs, use "trivet cutover", which
loses nothing. See docs/standby.md.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return move.Promote(cmd.Context(), c, force, cmd.OutOrStdout())
		},
	}
	addConnectionFlags(cmd, c)
	cmd.Flags().BoolVar(&force, "force", false, "promote even during a full sync from a Redis, and keep the incomplete data (default false)")
	return cmd
}
