package input

import (
	"bufio"
	"bytes"
	"errors"
	"io"
)

// HeadSize is how much of a file's start tells what it is.
const HeadSize = 16

// CheckBackup returns a reader of all of in, or an error if that starts like a file that is easily
// mistaken for a backup.
func CheckBackup(in io.Reader) (io.Reader, error) {
	file := bufio.NewReader(in)
	head, err := file.Peek(HeadSize)
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return nil, err
	case bytes.HasPrefix(head, []byte("REDIS")) || bytes.HasPrefix(head, []byte("VALKEY")):
		return nil, errors.New(`this is an RDB file from Redis, not a trivet backup: load it with "trivet import"`)
	}
	return file, checkCompression(head)
}

// CheckRDB returns an error if head is the start of a file that is easily mistaken for an RDB file.
func CheckRDB(head []byte) error {
	if bytes.HasPrefix(head, []byte("trivet backup")) {
		return errors.New(`this is a trivet backup, not an RDB file: load it with "trivet restore"`)
	}
	return checkCompression(head)
}

// unpackers maps the magic numbers of compressed files to the tools that unpack them.
var unpackers = map[string]string{
	"\x1f\x8b": "gunzip", "\x28\xb5\x2f\xfd": "unzstd", "\xfd7zXZ": "unxz", "BZh": "bunzip2", "PK\x03\x04": "unzip",
}

func checkCompression(head []byte) error {
	for magic, tool := range unpackers {
		if bytes.HasPrefix(head, []byte(magic)) {
			return errors.New("this file is compressed: unpack it with " + tool + " first")
		}
	}
	return nil
}
