package process

import "strings"

// RedactArgs returns a copy of args, which must be a slice of os.Args. Where the system allows
// it, the value of secretFlag and the credentials in URLs are then overwritten with asterisks
// in the process list. They are still visible for a moment at startup, so a variable or a file is
// the safer place.
func RedactArgs(args []string, secretFlag string) []string {
	copies := make([]string, len(args))
	for i, arg := range args {
		copies[i] = strings.Clone(arg)
	}
	for i, arg := range copies {
		if start, end := strings.Index(arg, "://"), strings.LastIndex(arg, "@"); start >= 0 && end > start {
			overwrite(args[i][start+len("://") : end])
		}
		switch {
		case arg == secretFlag && i+1 < len(args):
			overwrite(args[i+1])
		case strings.HasPrefix(arg, secretFlag+"="):
			overwrite(args[i][len(secretFlag)+1:])
		}
	}
	return copies
}
