package move

import (
	"context"
	"fmt"
	"io"
	"os/exec"
	"regexp"
	"strings"
	"time"
)

// A Switch is the operator's shell command that sends new connections to the new primary.
type Switch struct {
	Command string // "" for none
	Timeout time.Duration
	Out     io.Writer // gets what it prints
}

// firstWord matches a command that begins with a plain word, which is then a program or known to the shell.
var firstWord = regexp.MustCompile(`^\s*([\w./+-]+)(\s|;|$)`)

// check finds what can be found without running the command.
func (s Switch) check(ctx context.Context) error {
	if s.Command == "" {
		return nil
	}
	if _, err := exec.LookPath("sh"); err != nil {
		return fmt.Errorf("--switch needs a shell, which trivet's image lacks, for example: %w", err)
	}
	if out, err := exec.CommandContext(ctx, "sh", "-n", "-c", s.Command).CombinedOutput(); err != nil {
		return fmt.Errorf("the --switch command is not valid: %s", strings.TrimSpace(string(out)))
	}
	word := firstWord.FindStringSubmatch(s.Command)
	if word == nil {
		return nil
	}
	_, err := exec.LookPath(word[1])
	if err != nil && (strings.Contains(word[1], "/") || exec.CommandContext(ctx, "sh", "-c", `command -v -- "$0"`, word[1]).Run() != nil) {
		return fmt.Errorf("the --switch command cannot be run: %w", err)
	}
	return nil
}

func (s Switch) run(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	shell := exec.CommandContext(ctx, "sh", "-c", s.Command)
	shell.Stdout, shell.Stderr = s.Out, s.Out
	switch err := shell.Run(); {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return fmt.Errorf("the --switch command has failed: %w; it was stopped after %v", err, s.Timeout)
	default:
		return fmt.Errorf("the --switch command has failed: %w", err)
	}
}
