package input

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/node/textfile"
)

const redisPort = "6379"

// A Target is what --addr says: the nodes of a cluster, and what their URLs add.
type Target struct {
	Addresses []string // host:port, or the path of a Unix socket
	URLOptions
}

// URLOptions are the parts of a URL besides the address. Parts that it lacks are zero.
type URLOptions struct {
	User, Password string
	TLS            bool
	DB             string
}

// ParseTarget parses a list of addresses, socket paths and URLs.
func ParseTarget(items []string) (t Target, err error) {
	var urls []URLOptions
	for _, item := range rejoinURLs(items) {
		item, err = textfile.ExpandHome(strings.TrimPrefix(strings.TrimSpace(item), "unix://"))
		if err != nil {
			return Target{}, err
		}
		switch {
		case strings.HasPrefix(item, "/"):
			t.Addresses = append(t.Addresses, item)
		case IsURL(item) || strings.Contains(item, "@"):
			addr, options, err := splitURL(item)
			if err != nil {
				return Target{}, err
			}
			t.Addresses, urls = append(t.Addresses, addr), append(urls, options)
		default:
			for word := range strings.FieldsSeq(strings.ReplaceAll(item, ",", " ")) {
				addr := Address(word, redisPort)
				if _, _, err := net.SplitHostPort(addr); err != nil {
					return Target{}, fmt.Errorf("%q: use host:port, a redis:// URL, or the absolute path of a socket", word)
				}
				t.Addresses = append(t.Addresses, addr)
			}
		}
	}
	if len(t.Addresses) == 0 {
		return Target{}, errors.New("no address is given: use host:port or a redis:// URL")
	}
	if urls = slices.Compact(urls); len(urls) > 1 {
		return Target{}, errors.New("the URLs differ in scheme, user, password or database; all nodes of a cluster take the same")
	}
	if len(urls) == 1 {
		t.URLOptions = urls[0]
	}
	return t, nil
}

// rejoinURLs undoes the splitting of a list at commas that are part of a URL's password.
func rejoinURLs(items []string) (joined []string) {
	start := -1 // in joined, of the last URL
	for _, item := range items {
		switch {
		case IsURL(item):
			start = len(joined)
		case start >= 0 && strings.Contains(item, "@") && !strings.HasPrefix(item, "/"):
			joined, item = joined[:start], strings.Join(joined[start:], ",")+","+item
		}
		joined = append(joined, item)
	}
	return joined
}

func splitURL(text string) (addr string, o URLOptions, err error) {
	if !IsURL(text) {
		text = "redis://" + text
	}
	u, err := RedisURL(text)
	if err != nil {
		return "", o, err
	}
	// Other parameters, such as timeouts, are meant for the application whose URL this is.
	query := u.Query()
	password, _ := u.User.Password()
	o = URLOptions{
		User:     cmp.Or(u.User.Username(), query.Get("username")),
		Password: cmp.Or(password, query.Get("password")),
		TLS:      u.Scheme == "rediss",
		DB:       cmp.Or(query.Get("db"), strings.Trim(u.Path, "/")),
	}
	if strings.Trim(o.DB, "0123456789") != "" {
		return "", o, errors.New("the URL's database is not a number: use redis://host:port or redis://host:port/0")
	}
	return net.JoinHostPort(cmp.Or(u.Hostname(), "localhost"), cmp.Or(u.Port(), redisPort)), o, nil
}
