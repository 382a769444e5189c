package input

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/trivetdb/trivet/node/textfile"
)

// ReadYAML decodes a file that holds one YAML mapping, or nothing, into out.
func ReadYAML(file string, out any) error {
	text, err := textfile.Read(file)
	if err != nil {
		return err
	}
	if err := decodeYAML(text, out); err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	return nil
}

func decodeYAML(text []byte, out any) error {
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	for first := true; ; first = false {
		var document yaml.Node
		switch err := decoder.Decode(&document); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return syntaxError(text, err)
		}
		switch root := document.Content[0]; {
		case root.Tag == "!!null":
		case !first:
			return fmt.Errorf("line %d: a second YAML document starts here, and its settings would be ignored; remove the line ---", document.Line)
		case root.Kind != yaml.MappingNode:
			return syntaxError(text, fmt.Errorf("line %d is not a setting", root.Line))
		default:
			if err := root.Decode(out); err != nil {
				return errors.New(quotedValue.ReplaceAllString(err.Error(), ""))
			}
		}
	}
}

var (
	quotedValue   = regexp.MustCompile("(?s) `.*`")
	unknownAnchor = regexp.MustCompile(`unknown anchor '(.*)' referenced`)
	firstLine     = regexp.MustCompile(`(?m)^[ \t]*([^#\s].*)`)
	redisConfLine = regexp.MustCompile(`^[\w-]+[ \t]+[^:=\s]`)
	variableLine  = regexp.MustCompile(`^(export )?[\w-]+ *=`)
)

// syntaxError explains why text is not a YAML mapping.
func syntaxError(text []byte, err error) error {
	const format = `use lines of the form "name: value"; "trivet config" prints all settings`
	if m := firstLine.FindSubmatch(text); m != nil {
		switch {
		case variableLine.Match(m[1]):
			return errors.New("this is not YAML, but has lines of the form name=value: " + format)
		case redisConfLine.Match(m[1]):
			return errors.New("this is not YAML, but looks like a redis.conf: " + format)
		}
	}
	if m := unknownAnchor.FindStringSubmatch(err.Error()); m != nil { // its name may be a password
		before, _, _ := strings.Cut(string(text), "*"+m[1])
		return fmt.Errorf("line %d: YAML reads a value that starts with * as an alias; %s", 1+strings.Count(before, "\n"), useQuotes)
	}
	if before, _, found := bytes.Cut(text, []byte("\u00a0")); found {
		err = fmt.Errorf("%w; line %d has a non-breaking space", err, 1+bytes.Count(before, []byte("\n")))
	}
	return fmt.Errorf(`%w; write "name: value" with a space after the colon, indent with spaces, and put a value with special characters in single quotes`, err)
}

// useQuotes recommends single quotes because a backslash is special in double quotes.
const useQuotes = "put the value in single quotes"

// CheckValue returns an error if YAML has taken a value for a tag or an anchor.
func CheckValue(n yaml.Node) error {
	switch {
	case n.Kind != yaml.ScalarNode || n.Value != "" || isQuoted(n):
	case n.Style&yaml.TaggedStyle != 0 && n.Tag != "!!null":
		return errTag
	case n.Anchor != "":
		return errors.New("YAML reads a value that starts with & as an anchor; " + useQuotes)
	}
	return nil
}

var errTag = errors.New("YAML reads a value that starts with ! as a tag; " + useQuotes)

// CheckSecret is CheckValue for a password. It also refuses a missing value, which is what YAML
// makes of a password that starts with #. "" and null are deliberate, and pass.
func CheckSecret(n yaml.Node) error {
	if err := CheckValue(n); err != nil {
		return err
	}
	switch {
	case n.Kind == yaml.SequenceNode || n.Kind == yaml.MappingNode:
		return errors.New("YAML reads this value as a list or a map; " + useQuotes)
	case n.Style&yaml.TaggedStyle != 0 && n.Tag != "!!str" && n.Tag != "!!null":
		return errTag
	case n.Kind == yaml.ScalarNode && n.Value == "" && !isQuoted(n):
		return errors.New("there is no value; YAML reads one that starts with # as a comment, so " + useQuotes + ", or remove the line")
	}
	return nil
}

// CheckLiteral refuses a secret that looks like a variable, unless it is in single quotes. The error
// names the variable that trivet does read.
func CheckLiteral(n yaml.Node, variable string) error {
	if n.Style&yaml.SingleQuotedStyle != 0 || !textfile.IsVariable(strings.TrimSpace(n.Value)) {
		return nil
	}
	return fmt.Errorf("this looks like a variable, and trivet does not expand those: remove the line and set %s; if you mean this very text, %s", variable, useQuotes)
}

func isQuoted(n yaml.Node) bool { return n.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle) != 0 }
