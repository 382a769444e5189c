// Package rdb reads and writes Redis's RDB format: single values as in DUMP and RESTORE, and files,
// key by key. It writes the oldest format that holds all of a value, which for most is that of Redis 7.0.
// [ParseDump] reads Redis 2.6 to 8.2, and must not change, because old logs are replayed with it.
// [ParseNewerDump] also reads Redis up to 8.10 and Valkey.
//
// For an import, a [Reader] and [ReadDump] read any version. A value that is
// damaged, or of a type that trivet lacks, does not end the import: it is a [KeyError], and the next
// key can be read.
//
// It never does: commands, time, or a guess at damaged data. Input is not
// trusted: what is allocated is bounded by what really came, and errors wrap
// ErrFormat, ErrChecksum, ErrTooLarge, ErrNewer or what the source answered.
package rdb
