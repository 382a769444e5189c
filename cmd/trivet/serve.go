package main

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
	"github.com/trivetdb/trivet/cmd/trivet/internal/process"
	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
	"github.com/trivetdb/trivet/node"
	"github.com/trivetdb/trivet/node/kubernetes"
)

// maxStack bounds a goroutine's stack, in bytes. Nothing that a node does comes near it. A
// fault that does must not take all memory first.
const maxStack = 256 << 20

func serveCommand() *cobra.Command {
	cfg := &node.Config{AdaptCores: true}
	var file, logLevel, logFormat string
	var founding foundingFlags
	labels, checkOnly := false, false
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run a node",
		Long: `Run a node until it receives SIGTERM or Ctrl-C. On shutdown, the node transfers
leadership if it is the leader, hands out no more jobs, lets schedulers put back
those that they hold, and finishes the requests in flight. That takes at most
25 seconds. Its data stays on disk.

Every flag can also be set with an environment variable (TRIVET_ON_FOLLOWER for
--on-follower) or in the --config file ("on-follower: forward"). Flags override
variables, and variables override the file. CONFIG SET overrides them all, also
after a restart, until you set the value "default".`,
		Example: `  trivet serve --bootstrap-expect 1               # a single-node cluster
  trivet serve --config /etc/trivet/trivet.yaml   # see "trivet config"
  trivet serve --config /etc/trivet/trivet.yaml --check-config
  trivet serve --config /etc/trivet/trivet.yaml --restore all.backup`,
		Args:              noArgs,
		PersistentPreRunE: func(*cobra.Command, []string) error { return nil }, // RunE reports all faults at once
	}
	f := cmd.Flags()
	f.SortFlags = false
	f.StringVar(&file, "config", "", "YAML configuration file whose keys are flag names (default: none)")
	f.BoolVar(&checkOnly, "check-config", false, "validate the configuration and exit (default false)")
	intErrors := nodeFlags(cmd, cfg)
	log := &pflag.FlagSet{SortFlags: false}
	log.StringVar(&logLevel, "log-level", "info", "log level: debug, info, warn or error")
	log.StringVar(&logFormat, "log-format", "text", "log format: text or json")
	log.BoolVar(&labels, "kubernetes-labels", false, "while this node is the leader, label each member's pod trivet.dev/role=leader or follower; uses the pod's service account, and pod names must match node names (default false)")
	addFlags(f, "Monitoring", log)
	founding.add(cmd)
	completeChoices(cmd, "log-level", "debug", "info", "warn", "error")
	completeChoices(cmd, "log-format", "text", "json")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		from, err := readConfigFile(file)
		if err != nil { // alone, because the settings that it hides would be reported as missing
			return configErrors(err)
		}
		errs := fill(f, from)
		canonicalize(cfg)
		cfg.Version = readBuild().version
		log, err := newLogger(logLevel, logFormat)
		var labelErr error
		if labels {
			cfg.Labels, labelErr = kubernetes.InPod(kubernetes.Directory)
		}
		cfg.Log = log // for the warnings of Validate
		if err := errors.Join(errs, intErrors(), err, labelErr, founding.check(cmd), cfg.Validate()); err != nil {
			return configErrors(err)
		}
		if checkOnly {
			_, err := fmt.Fprintln(cmd.OutOrStdout(), "The configuration is sound.")
			return err
		}
		debug.SetMaxStack(maxStack)
		if founding.source != "" {
			return founding.run(cmd, *cfg)
		}
		process.RelaxTimers()
		return serve(cmd.Context(), *cfg)
	}
	return cmd
}

func configErrors(err error) error {
	return usage.Errorf("the configuration has errors:\n  %s", strings.ReplaceAll(err.Error(), "\n", "\n  "))
}

// readConfigFile reads the file that --config names, or else its variable. Both may be empty.
func readConfigFile(flag string) (settings, error) {
	file := cmp.Or(flag, os.Getenv(environmentName("config")))
	if file == "" {
		return settings{}, nil
	}
	return readSettings(file)
}

// nodeFlags adds the flags that node.Config.Flags declares. Once they are parsed, errs returns
// the errors of the integer flags.
func nodeFlags(cmd *cobra.Command, cfg *node.Config) (errs func() error) {
	intErrors := map[string]error{}
	for _, f := range cfg.Flags() {
		to := &pflag.FlagSet{}
		switch field := f.Field.(type) {
		case *string:
			to.StringVar(field, f.Name, f.Default.(string), f.Help)
		case pflag.Value:
			to.Var(field, f.Name, f.Help)
		case *[]string:
			to.StringSliceVar(field, f.Name, nil, f.Help)
		case *[]uint:
			to.UintSliceVar(field, f.Name, nil, f.Help)
		case *time.Duration:
			to.DurationVar(field, f.Name, f.Default.(time.Duration), f.Help)
		case *int:
			to.IntVar(field, f.Name, f.Default.(int), f.Help)
			keepError(to.Lookup(f.Name), intErrors)
		default:
			panic(fmt.Sprintf("--%s: no flag can be a %T", f.Name, f.Default))
		}
		addFlags(cmd.Flags(), f.Group, to)
		if f.Kind == "words" || f.Kind == "sizes" {
			to.Lookup(f.Name).Annotations[takesWords] = nil
		}
		if f.Choices != nil {
			completeChoices(cmd, f.Name, f.Choices...)
		}
	}
	return func() error {
		var all []error
		for _, f := range cfg.Flags() {
			all = append(all, intErrors[f.Name])
		}
		return errors.Join(all...)
	}
}

// keepError makes an integer flag keep its value after a mistake, and put the error into errs, so
// that serve can report all configuration errors at once.
func keepError(f *pflag.Flag, errs map[string]error) {
	f.Value = spelledValue{f.Value, func(text string) (string, error) {
		n, err := strconv.Atoi(strings.TrimSpace(text))
		if err != nil {
			errs[f.Name] = fmt.Errorf("%s %q: use a whole number", f.Name, text)
			return f.Value.String(), nil
		}
		delete(errs, f.Name)
		return strconv.Itoa(n), nil
	}}
}

func newLogger(level, format string) (*slog.Logger, error) {
	var l slog.Level
	name := strings.ToLower(strings.TrimSpace(level))
	err := l.UnmarshalText([]byte(strings.Replace(name, "warning", "warn", 1)))
	if err != nil {
		err = fmt.Errorf("log-level %q: use debug, info, warn or error", level)
	}
	opts := &slog.HandlerOptions{Level: l}
	switch input.Choice(format, "text", "json") {
	case "text":
		return slog.New(slog.NewTextHandler(os.Stderr, opts)), err
	case "json":
		return slog.New(slog.NewJSONHandler(os.Stderr, opts)), err
	}
	return nil, errors.Join(err, fmt.Errorf("log-format %q: use text or json", format))
}
