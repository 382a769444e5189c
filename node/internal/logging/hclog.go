package logging

import (
	"context"
	"io"
	"log"
	"log/slog"

	"github.com/hashicorp/go-hclog"
)

// levelTrace is hclog's trace, below slog's debug.
const levelTrace = slog.LevelDebug - 4

// HCLog returns a logger for HashiCorp's libraries that writes to log; nil is nowhere.
// Pairs of key and value become attributes, and the names of the libraries' parts the
// attribute "part".
func HCLog(log *slog.Logger) hclog.Logger {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	return &adapter{log: log}
}

// An adapter is an hclog logger with the pairs and the name that it was given.
type adapter struct {
	log     *slog.Logger
	name    string
	implied []any
}

// Log implements hclog.Logger, as do all methods below.
func (a *adapter) Log(level hclog.Level, msg string, args ...any) {
	to := slogLevels[level]
	if !a.enabled(to) {
		return
	}
	attrs := pairs(a.implied)
	if a.name != "" {
		attrs = append(attrs, slog.String("part", a.name))
	}
	a.log.LogAttrs(context.Background(), to, msg, append(attrs, pairs(args)...)...)
}

func (a *adapter) Trace(msg string, args ...any) { a.Log(hclog.Trace, msg, args...) }
func (a *adapter) Debug(msg string, args ...any) { a.Log(hclog.Debug, msg, args...) }
func (a *adapter) Info(msg string, args ...any)  { a.Log(hclog.Info, msg, args...) }
func (a *adapter) Warn(msg string, args ...any)  { a.Log(hclog.Warn, msg, args...) }
func (a *adapter) Error(msg string, args ...any) { a.Log(hclog.Error, msg, args...) }

func (a *adapter) IsTrace() bool { return a.enabled(levelTrace) }
func (a *adapter) IsDebug() bool { return a.enabled(slog.LevelDebug) }
func (a *adapter) IsInfo() bool  { return a.enabled(slog.LevelInfo) }
func (a *adapter) IsWarn() bool  { return a.enabled(slog.LevelWarn) }
func (a *adapter) IsError() bool { return a.enabled(slog.LevelError) }

func (a *adapter) enabled(l slog.Level) bool { return a.log.Enabled(context.Background(), l) }

func (a *adapter) ImpliedArgs() []any { return a.implied }
func (a *adapter) Name() string       { return a.name }

func (a *adapter) With(args ...any) hclog.Logger {
	b := *a
	b.implied = append(append([]any(nil), a.implied...), args...)
	return &b
}

func (a *adapter) Named(name string) hclog.Logger {
	if a.name != "" {
		name = a.name + "." + name
	}
	return a.ResetNamed(name)
}

func (a *adapter) ResetNamed(name string) hclog.Logger {
	b := *a
	b.name = name
	return &b
}

// SetLevel does nothing: the logger underneath has the level.
func (a *adapter) SetLevel(hclog.Level) {}

func (a *adapter) GetLevel() hclog.Level {
	for level := hclog.Trace; level < hclog.Error; level++ {
		if a.enabled(slogLevels[level]) {
			return level
		}
	}
	return hclog.Error
}

func (a *adapter) StandardLogger(o *hclog.StandardLoggerOptions) *log.Logger {
	return log.New(a.StandardWriter(o), "", 0)
}

func (a *adapter) StandardWriter(*hclog.StandardLoggerOptions) io.Writer {
	return lines{log: a.log}
}

// slogLevels has no entry for what counts as info, which is slog's zero level.
var slogLevels = map[hclog.Level]slog.Level{
	hclog.Trace: levelTrace, hclog.Debug: slog.LevelDebug, hclog.Warn: slog.LevelWarn, hclog.Error: slog.LevelError,
}
