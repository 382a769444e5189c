// Package recording replays logs on a state, and compares what comes of them with what the releases did.
//
// A directory has files of cases, NAME.txt or NAME.txt.gz, and beside each NAME.sums, with a [Recording] on each
// line. test/older/record writes those, and only ever adds lines. It also builds this package in the source of each
// release, so the package may only use what the oldest one exports.
//
// # Cases
//
// A case describes a log, which starts from an empty state:
//
//	# A comment.
//	case name [1-] feed
//	at 1000
//	SET k "two words"
//	[3-] HEXPIRE h 10 FIELDS 1 f
//	repeat 100 RPUSH l job:#
//
// The log is played at each level of the range, here 1 and above. After the range may follow:
//
//	feed          play it again with the replication stream on, from level 4
//	long          it takes too much time or memory for the default run
//	stops         it ends with fsm.ErrNewer; else a release that says so is too old for it, and is not asked
//	not=RELEASE   that release does something else, and is not asked; say why in a comment
//
// A line that starts with a range counts only at those levels. "repeat N" repeats the rest of the line. That is one of:
//
//	at MS, after MS   sets or advances the time of the entries
//	db N              selects the database
//	tick              an entry without batches
//	snapshot          goes on from a snapshot of the state
//	members ID...     calls State.SetMembers
//	skip ENTRY        calls State.Skip in place of Apply
//	ENTRY
//
// In an entry, "|" separates batches, ";" groups and "," commands. A batch may start with from=ID.LIFE and seq=N, and
// a group with atomic, worker, limit=N and db=N. "(N ... )" repeats words and separators.
//
// A word is made of pieces: plain text, a Go string, or "#", which counts the repeats around it from 0. A piece may
// end with "^N" to be repeated, as in key:#"x"^100. "#^N" is the count in N digits. "~" before a word marks it as typed.
package recording
