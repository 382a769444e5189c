package display

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"go.yaml.in/yaml/v3"
)

// An Encoding is "table", "json" or "yaml". It implements pflag.Value.
type Encoding string

// The encodings.
const (
	AsTable Encoding = "table"
	AsJSON  Encoding = "json"
	AsYAML  Encoding = "yaml"
)

// Set implements pflag.Value.
func (e *Encoding) Set(s string) error {
	if !slices.Contains([]Encoding{AsTable, AsJSON, AsYAML}, Encoding(s)) {
		return errors.New("use table, json or yaml")
	}
	*e = Encoding(s)
	return nil
}

// String implements pflag.Value.
func (e *Encoding) String() string { return string(*e) }

// Type implements pflag.Value.
func (e *Encoding) Type() string { return "string" }

// A Format says how to print a listing.
type Format struct {
	Encoding Encoding
	Wide     bool // include the wide columns of a table
}

// Print writes t, or data as JSON or YAML.
func (f Format) Print(out io.Writer, data any, t Table) error {
	if f.Encoding == AsTable {
		return t.Print(out, f.Wide)
	}
	text, err := json.MarshalIndent(data, "", "  ")
	if err != nil {
		return err
	}
	if f.Encoding == AsYAML {
		return writeYAML(out, text)
	}
	_, err = fmt.Fprintln(out, string(escapeJSON(text)))
	return err
}

// writeYAML converts JSON to block-style YAML, and keeps the order of fields.
func writeYAML(out io.Writer, text []byte) error {
	// A YAML parser rejects some valid JSON, such as surrogate pairs, which users' data can have.
	tokens := json.NewDecoder(bytes.NewReader(text))
	tokens.UseNumber()
	data, err := yamlNode(tokens)
	if err != nil {
		return err
	}
	var b bytes.Buffer
	e := yaml.NewEncoder(&b)
	e.SetIndent(2)
	if err := e.Encode(data); err != nil {
		return err
	}
	_, err = out.Write(escapeJSON(b.Bytes()))
	return err
}

// yamlNode converts the next value, or the next name in an object.
func yamlNode(tokens *json.Decoder) (*yaml.Node, error) {
	token, err := tokens.Token()
	if err != nil {
		return nil, err
	}
	n := &yaml.Node{Kind: yaml.ScalarNode, Value: fmt.Sprint(token)}
	switch token := token.(type) {
	case nil:
		n.Value = "null"
	case string:
		n.Tag = "!!str"
		if EscapeLines(token) != token {
			n.Style = yaml.DoubleQuotedStyle // in which escapeJSON's escapes are valid
		}
	case json.Delim:
		if n.Kind, n.Value = yaml.SequenceNode, ""; token == '{' {
			n.Kind = yaml.MappingNode
		}
		for tokens.More() {
			child, err := yamlNode(tokens)
			if err != nil {
				return nil, err
			}
			n.Content = append(n.Content, child)
		}
		_, err = tokens.Token()
	}
	return n, err
}
