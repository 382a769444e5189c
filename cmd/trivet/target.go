package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
)

// withoutDatabase are the commands that refuse a URL with a database. Ignoring it would write to
// other databases than the user means, or store a context that does.
var withoutDatabase = []string{"trivet import", "trivet restore", "trivet context add"}

// resolveTarget reduces --addr to plain addresses, and moves the other parts of its URLs to the
// flags for them. Those flags keep their own values if their source is at least as strong as
// that of --addr, as rank tells.
func resolveTarget(cmd *cobra.Command, rank func(flag string) int) error {
	flags := cmd.Flags()
	addr := flags.Lookup("addr").Value.(pflag.SliceValue)
	t, err := input.ParseTarget(addr.GetSlice())
	if err != nil {
		return fmt.Errorf("addr: %w", err)
	}
	if strings.Trim(t.DB, "0") != "" && slices.Contains(withoutDatabase, cmd.CommandPath()) {
		advice := ""
		if cmd.Name() == "restore" {
			advice = ", and add --db " + t.DB + " to restore only that one or its queues"
		}
		return fmt.Errorf("addr: %s applies to all databases; remove the database %s from the URL%s", cmd.CommandPath(), t.DB, advice)
	}
	hasPassword := max(rank("password"), rank("password-file"))
	if t.User != "" && t.Password == "" && hasPassword == 0 {
		return errors.New("addr: the URL has a user and no password; put a colon before the password, as in redis://:PASSWORD@host, or add --password")
	}
	errs := []error{addr.Replace(t.Addresses)}
	set := func(flag, value string, ownRank int) {
		if value != "" && flags.Lookup(flag) != nil && ownRank < rank("addr") {
			errs = append(errs, flags.Set(flag, value))
		}
	}
	set("user", t.User, rank("user"))
	set("password", t.Password, hasPassword)
	if !slices.Contains(withoutDatabase, cmd.CommandPath()) && cmd.Name() != "queues" { // for these, /0 does not mean --db 0
		set("db", t.DB, rank("db"))
	}
	if t.TLS { // nothing overrides rediss://, or the password would be sent in the clear
		errs = append(errs, flags.Set("tls", "true"))
	}
	return errors.Join(errs...)
}
