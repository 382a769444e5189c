package display

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestEscape(t *testing.T) {
	for text, want := range map[string]string{
		`plain "text" \ é 日本 😀`:     `plain "text" \ é 日本 😀`,
		"\x1b[31mRED\x1b]0;TITLE\a": `\x1b[31mRED\x1b]0;TITLE\a`,
		"two\nlines\r\t":            `two\nlines\r\t`,
		"\xff\u009b\u202e\x7f":      `\xff\u009b\u202e\x7f`,
	} {
		if got := Escape(text); got != want {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
	if got := EscapeLines("a\r\n\tb\x1b\r"); got != "a\n\tb\\x1b\\r" {
		t.Errorf("lines: %q", got)
	}
}

// No format passes on what a terminal would act on, even from JSON that a user has stored.
func TestFormatsEscape(t *testing.T) {
	const text = "\x1b[31m\u009b\u202e\U000e0001"
	table := Table{Header: []string{"TEXT"}}
	table.Add(text + "\xff\n")
	data := map[string]any{"text": text, "raw": json.RawMessage("\"\u009b\x9b\\/\\ud83d\\ude00\"")}
	for _, encoding := range []Encoding{AsTable, AsJSON, AsYAML} {
		var out strings.Builder
		if err := (Format{Encoding: encoding}).Print(&out, data, table); err != nil {
			t.Fatalf("%s: %v", encoding, err)
		}
		if got := out.String(); EscapeLines(got) != got || encoding == AsTable && strings.Count(got, "\n") != 2 {
			t.Errorf("%s: %q", encoding, got)
		}
		var back map[string]string
		if encoding == AsJSON && (json.Unmarshal([]byte(out.String()), &back) != nil || back["text"] != text) {
			t.Errorf("the JSON has changed: %q", back)
		}
	}
}
