package input

import (
	"bytes"
	"errors"
)

// HeadSize is how much of a file's start CheckBackup and CheckRDB need.
const HeadSize = 16

// CheckBackup returns an error if head is the start of a file that is easily mistaken for a backup.
func CheckBackup(head []byte) error {
	if bytes.HasPrefix(head, []byte("REDIS")) || bytes.HasPrefix(head, []byte("VALKEY")) {
		return errors.New(`this is an RDB file from Redis, not a trivet backup: load it with "trivet import"`)
	}
	return checkCompression(head)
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
