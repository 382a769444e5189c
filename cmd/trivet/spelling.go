package main

import (
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
	"github.com/trivetdb/trivet/node/textfile"
)

// pathFlags are the flags that name files, besides those that end in -file.
var pathFlags = []string{"config", "data", "output", "cacert", "cert", "key"}

// acceptSpellings makes a flag accept the usual spellings of its type. Variables and files set
// the same pflag.Value, so they accept them too.
func acceptSpellings(f *pflag.Flag) {
	isPath := strings.HasSuffix(f.Name, "-file") || slices.Contains(pathFlags, f.Name)
	switch list, isList := f.Value.(pflag.SliceValue); {
	case isList:
		f.Value = listValue{f.Value, list, isPath}
	case isPath:
		f.Value = spelledValue{f.Value, textfile.ExpandHome}
	case f.Value.Type() == "bool":
		f.Value = spelledValue{f.Value, canonicalBool}
	case f.Value.Type() == "duration":
		f.Value = spelledValue{f.Value, func(s string) (string, error) { return strings.Join(strings.Fields(s), ""), nil }}
	}
}

// canonicalName lets on_follower stand for on-follower.
func canonicalName(name string) string { return strings.ToLower(strings.ReplaceAll(name, "_", "-")) }

func canonicalBool(text string) (string, error) {
	value, ok := input.Bool(text)
	if !ok {
		return "", errors.New("use true or false, yes or no, or on or off")
	}
	return strconv.FormatBool(value), nil
}

// canonicalSize returns a size in bytes. It leaves other text for the flag to refuse.
func canonicalSize(text string) string {
	if n, ok := input.Size(text); ok {
		return strconv.FormatUint(n, 10)
	}
	return text
}

// A spelledValue rewrites text before its Value parses it.
type spelledValue struct {
	pflag.Value
	canonical func(string) (string, error)
}

// Set implements pflag.Value.
func (v spelledValue) Set(text string) error {
	text, err := v.canonical(text)
	if err != nil {
		return err
	}
	return v.Value.Set(text)
}

// A listValue ignores spaces around the commas of a list, and a comma at its end.
type listValue struct {
	pflag.Value
	pflag.SliceValue
	ofPaths bool
}

// separator also matches a quoted item, whose commas and spaces are its own.
var separator = regexp.MustCompile(`"[^"]*"|\s*,\s*`)

// Set implements pflag.Value.
func (v listValue) Set(text string) error {
	text = separator.ReplaceAllStringFunc(text, strings.TrimSpace)
	if err := v.Value.Set(strings.TrimSuffix(text, ",")); err != nil {
		return err
	}
	return v.Replace(v.GetSlice())
}

// Replace implements pflag.SliceValue.
func (v listValue) Replace(items []string) (err error) {
	if v.ofPaths {
		for i := range items {
			if items[i], err = textfile.ExpandHome(items[i]); err != nil {
				return err
			}
		}
	}
	return v.SliceValue.Replace(items)
}

// plainFlag returns f as it was before acceptSpellings. pflag's help looks at the Go type of a
// flag's value.
func plainFlag(f *pflag.Flag) *pflag.Flag {
	plain := *f
	switch v := f.Value.(type) {
	case spelledValue:
		plain.Value = v.Value
	case listValue:
		plain.Value = v.Value
	}
	return &plain
}
