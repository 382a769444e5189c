package input

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strings"
)

// IsURL reports whether text starts with a scheme, such as redis://.
func IsURL(text string) bool { return schemePattern.MatchString(text) }

var schemePattern = regexp.MustCompile(`^\s*[A-Za-z][A-Za-z0-9+.-]*://`)

// RedisURL parses a redis:// or rediss:// URL.
func RedisURL(text string) (*url.URL, error) {
	u, err := url.Parse(strings.TrimSpace(text))
	// An unescaped /, ? or # ends the host early, and leaves the password's end behind it.
	if err != nil || strings.Contains(u.EscapedPath()+u.RawQuery+u.Fragment, "@") {
		return nil, errors.New("not a valid URL; in a user or password write %40 for @, %2F for /, %3A for :, %3F for ?, %23 for # and %25 for %")
	}
	if u.Scheme != "redis" && u.Scheme != "rediss" {
		return nil, fmt.Errorf("scheme %q: use redis://, or rediss:// for TLS", u.Scheme)
	}
	return u, nil
}

var (
	// A password may hold any character if its URL is malformed, so it extends to the last @.
	userPassword  = regexp.MustCompile(`(://[^:/\n]*:).*@`)
	userOnly      = regexp.MustCompile(`(://)[^:/\s]+@`) // redis-cli reads this as a password
	queryPassword = regexp.MustCompile(`(?i)([?&]password=)[^&\s"]+`)
)

// Redact replaces the passwords of all URLs in text. It keeps the placeholder PASSWORD, which
// messages use to show the form of a URL.
func Redact(text string) string {
	text = userPassword.ReplaceAllStringFunc(text, func(credentials string) string {
		start := userPassword.FindStringSubmatch(credentials)[1]
		if credentials == start+"PASSWORD@" {
			return credentials
		}
		return start + "xxxxx@"
	})
	text = userOnly.ReplaceAllString(text, "${1}xxxxx@")
	return queryPassword.ReplaceAllString(text, "${1}xxxxx")
}

// RedactError returns err with its text redacted. RedactError(nil) is nil.
func RedactError(err error) error {
	if err == nil {
		return nil
	}
	return redacted{err}
}

type redacted struct{ err error }

func (r redacted) Error() string { return Redact(r.err.Error()) }
func (r redacted) Unwrap() error { return r.err }
