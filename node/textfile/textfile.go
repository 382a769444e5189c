// Package textfile reads files that people write, such as configuration, passwords and users, so
// that the editor and the operating system that saved them make no difference.
package textfile

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Read returns a file's text as UTF-8, without a byte order mark and with LF line endings. It
// expands name with [ExpandHome]. Bytes that are not valid UTF-8 are kept, because a secret may
// contain them. The error for a missing file matches fs.ErrNotExist.
func Read(name string) ([]byte, error) {
	name, err := ExpandHome(name)
	if err != nil {
		return nil, err
	}
	text, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	// A decoder would replace the odd byte.
	if len(text)%2 != 0 && (bytes.HasPrefix(text, []byte{0xff, 0xfe}) || bytes.HasPrefix(text, []byte{0xfe, 0xff})) {
		return nil, fmt.Errorf("%s starts as UTF-16 but does not end as UTF-16; save it as UTF-8", name)
	}
	text, _, err = transform.Bytes(unicode.BOMOverride(transform.Nop), text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	// Joining files with cat leaves a mark at the start of each part.
	text = bytes.ReplaceAll(text, []byte("\n"+byteOrderMark), []byte("\n"))
	return bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")), nil
}

const byteOrderMark = "\ufeff"

// ExpandHome replaces a leading ~/ with the user's home directory, which a shell does not do in
// files, variables or --flag=~/x. A path that exists as written, under a directory named ~, is
// returned unchanged, so that a node whose data is there still finds it.
func ExpandHome(path string) (string, error) {
	rest, found := strings.CutPrefix(path, "~")
	if !found || rest != "" && !os.IsPathSeparator(rest[0]) {
		return path, nil
	}
	if _, err := os.Lstat(path); err == nil {
		return path, nil
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "", fmt.Errorf("cannot expand %s: %w; use an absolute path", path, err)
	}
	expanded := filepath.Join(home, rest)
	if rest != "" && os.IsPathSeparator(rest[len(rest)-1]) {
		expanded += string(filepath.Separator) // marks a directory that may not exist yet
	}
	return expanded, nil
}
