// Command trivet runs a node of a trivet cluster, and has the commands that operate one.
//
// This package defines the commands and their flags, and is the only one that knows cobra. The
// work is done in the packages under internal.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
	"github.com/trivetdb/trivet/cmd/trivet/internal/process"
	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
	"github.com/trivetdb/trivet/node"
)

// The pages are replaced in one step, since tests read them while the linter generates them.
//go:generate sh -c "go run . docs > page.tmp && mv page.tmp ../../docs/commands.md"
//go:generate sh -c "go run . docs cli > page.tmp && mv page.tmp ../../docs/cli-reference.md"

// main exits with 2 if trivet was called wrongly, and with 1 after any other error.
func main() {
	if !strings.Contains(os.Getenv("GODEBUG"), "memprofilerate=") {
		runtime.MemProfileRate = 8 << 20 // the default samples nearly every log entry of large jobs, for 2 % of the CPU time
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	args := process.RedactArgs(os.Args[1:], "--password")
	err := run(ctx, args, os.Stdout)
	stop()
	if errors.Is(err, node.ErrRenew) {
		err = errors.Join(err, process.Reexec(args))
	}
	if err == nil {
		return
	}
	fmt.Fprintln(os.Stderr, "trivet:", err)
	if usage.Is(err) {
		os.Exit(2)
	}
	os.Exit(1)
}

// run does what args ask for, until ctx ends.
func run(ctx context.Context, args []string, stdout io.Writer) error {
	root := rootCommand()
	root.SetArgs(args)
	root.SetOut(stdout)
	cmd, err := root.ExecuteContextC(ctx)
	if tls, notClient := cmd.Flags().GetBool("tls"); notClient == nil {
		err = admin.Explain(err, tls)
	}
	return input.RedactError(err)
}

func rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:               "trivet",
		Short:             "A highly available queue store that speaks the Redis protocol",
		SilenceErrors:     true,
		SilenceUsage:      true,
		Version:           readBuild().String(),
		Args:              noArgs,
		RunE:              showHelp,
		PersistentPreRunE: resolveFlags,
	}
	root.SetVersionTemplate("trivet {{.Version}}\n")
	root.SetHelpFunc(printHelp)
	root.SetUsageFunc(printUsage)
	root.SetFlagErrorFunc(flagError)
	for _, g := range []struct {
		title    string
		commands []*cobra.Command
	}{
		{"Run a node", []*cobra.Command{serveCommand(), demoCommand(), configCommand(), secretCommand()}},
		{"Inspect a cluster", []*cobra.Command{statusCommand(), topCommand(), doctorCommand(), checkCommand(), benchCommand(), supportCommand()}},
		{"Work with queues", []*cobra.Command{
			queuesCommand(), historyCommand(), peekCommand(), jobCommand(), failuresCommand(), workersCommand(), schedulersCommand(),
			retryCommand(), releaseCommand(), runNowCommand(), deleteCommand(), moveCommand(), purgeCommand(), pauseCommand(), resumeCommand(), limitCommand(),
		}},
		{"Manage a cluster", []*cobra.Command{membersCommand(), transferCommand(), kubernetesCommand()}},
		{"Back up and import data", []*cobra.Command{backupCommand(), restoreCommand(), importCommand(), droppedCommand()}},
		{"Move between servers", []*cobra.Command{verifyCommand(), cutoverCommand(), promoteCommand()}},
		{otherCommands, []*cobra.Command{contextCommand(), docsCommand(), versionCommand()}},
	} {
		root.AddGroup(&cobra.Group{ID: g.title, Title: g.title + ":"})
		for _, c := range g.commands {
			c.GroupID = g.title
			root.AddCommand(c)
		}
	}
	root.SetHelpCommandGroupID(otherCommands)
	root.SetCompletionCommandGroupID(otherCommands)
	root.SetGlobalNormalizationFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		return pflag.NormalizedName(canonicalName(name))
	})
	serve, _, _ := root.Find([]string{"serve"})
	serve.Flags().SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		return pflag.NormalizedName(nodeFlagName(name))
	})
	applyConventions(root)
	return root
}

// applyConventions gives cmd and its subcommands the same handling of flags and arguments.
func applyConventions(cmd *cobra.Command) {
	cmd.Flags().VisitAll(acceptSpellings)
	cmd.PersistentFlags().VisitAll(acceptSpellings)
	if cmd.Args != nil && !cmd.HasSubCommands() {
		cmd.Args = withUsage(cmd.Args)
	}
	for _, sub := range cmd.Commands() {
		applyConventions(sub)
	}
}

const otherCommands = "Other commands"
