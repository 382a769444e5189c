package textfile

import (
	"slices"
	"strings"
	"testing"
)

func TestPasswords(t *testing.T) {
	for saved, want := range map[string][]string{
		"s3cret":                 {"s3cret"},
		"\ufeffs3cret\r\n":       {"s3cret"},
		"# production\ns3cret\n": {"s3cret"},
		"\ufeff# a\n#\n  ## b\n#\tc\n \nx\n\ny\n": {"x", "y"},
		"s3cret \n":               {"s3cret "},
		"a#b c\n":                 {"a#b c"},
		"# production\n#s3cret\n": {"#s3cret"},
		"# nothing else\n":        nil,
	} {
		if got, err := Passwords(save(t, saved)); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: got %q, %v; want %q", saved, got, err, want)
		}
	}
	_, err := Passwords(save(t, "new\n#hunter2\n"))
	if err == nil || !strings.Contains(err.Error(), "line 2 could be a comment or a password") || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("a line that may be a comment: %v", err)
	}
}
