package main

import (
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
)

// addConnectionFlags adds the flags that say how to reach the cluster. Subcommands inherit them.
func addConnectionFlags(cmd *cobra.Command, c *admin.Client) {
	f := &pflag.FlagSet{}
	f.String("context", "", "saved connection settings to use; see \"trivet context\" (default: the current context, unless --addr is set)")
	f.StringSliceVar(&c.Addresses, "addr", []string{"127.0.0.1:6379"},
		"addresses of one or more nodes, as host:port or redis://[user:password@]host:port, tried in order; an absolute path means the Unix socket in a node's data directory")
	f.StringVar(&c.User, "user", "", "user to log in as (default: the user \"default\")")
	f.StringVar(&c.Password, "password", "", "the user's password; use TRIVET_PASSWORD to keep it out of the process list (default: none)")
	f.String("password-file", "", "file whose first line is the password (default: none)")
	f.BoolVar(&c.TLS, "tls", false, "connect with TLS (default false)")
	f.StringVar(&c.CAFile, "cacert", "", "CA certificate file for verifying the nodes (default: the system's CAs)")
	f.StringVar(&c.CertFile, "cert", "", "client certificate file, if the nodes require one (default: none)")
	f.StringVar(&c.KeyFile, "key", "", "private key file for --cert (default: none)")
	addFlags(cmd.PersistentFlags(), "Connection", f)
	if err := cmd.RegisterFlagCompletionFunc("context", completeContext); err != nil {
		panic(err)
	}
}

// printReply sends a command to the cluster and prints its reply.
func printReply(cmd *cobra.Command, c *admin.Client, args ...any) error {
	reply, err := c.Do(cmd.Context(), args...)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(cmd.OutOrStdout(), reply)
	return err
}
