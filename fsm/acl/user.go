package acl

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
)

// Default is the user of a connection until it authenticates as another.
const Default = "default"

// A User is an account with its passwords and permissions.
type User struct {
	Name    string
	Enabled bool
	NoPass  bool // any password will do
	// Configured says that the user has the password that the node was started with, as no
	// rule has set one. Only the default user begins so.
	Configured bool
	Payload    Payload
	Passwords  []string   // SHA-256, in hexadecimal digits
	Selectors  []Selector // the first is the user's own; any of them may allow a command
}

// A Payload is a rule about RESTORE. It has no effect.
type Payload uint8

// The rules about payloads.
const (
	PayloadUnsaid Payload = iota
	PayloadSanitized
	PayloadTrusted
)

// A Selector is a set of permissions. A single selector must allow a command with all its keys,
// channels and databases.
type Selector struct {
	AllKeys     bool
	AllChannels bool
	AllCommands bool // applies if no rule matches
	Keys        []KeyPattern
	Channels    []string // patterns
	Commands    []Rule   // the last one that matches decides
	Databases   Databases
}

// An Access says what a command does with a key.
type Access uint8

// The kinds of access. A command that only needs the existence or type of a key needs neither.
const (
	Read Access = 1 << iota
	Write
)

// A KeyPattern allows some access to the keys that match.
type KeyPattern struct {
	Pattern string
	Access  Access
}

// A Rule allows or forbids a command, "get", a subcommand, "config|get", a
// command with a first argument, "select|0", or a category, "@read".
type Rule struct {
	Allow bool
	Name  string
}

// newUser returns a user without permissions, as ACL SETUSER makes it.
func newUser(name string) *User { return &User{Name: name, Selectors: []Selector{{}}} }

// Nobody returns a user without permissions, to stand for a deleted one.
func Nobody(name string) *User { return newUser(name) }

// newDefault returns the default user of a new cluster, who may do everything.
func newDefault() *User {
	return &User{
		Name: Default, Enabled: true, NoPass: true, Configured: true,
		Selectors: []Selector{{AllKeys: true, AllChannels: true, AllCommands: true}},
	}
}

// clone returns a user that may be changed.
func (u *User) clone() *User {
	c := *u
	c.Passwords = slices.Clone(u.Passwords)
	c.Selectors = slices.Clone(u.Selectors)
	for i := range c.Selectors {
		s := &c.Selectors[i]
		s.Keys, s.Channels, s.Commands = slices.Clone(s.Keys), slices.Clone(s.Channels), slices.Clone(s.Commands)
	}
	return &c
}

// Everything reports whether the user may do everything.
func (u *User) Everything() bool {
	s := &u.Selectors[0]
	return s.AllKeys && s.AllChannels && s.AllCommands && len(s.Commands) == 0 && s.Databases.All()
}

// Hash returns the hash of a password, which is all that is stored of it.
func Hash(password []byte) string {
	sum := sha256.Sum256(password)
	return hex.EncodeToString(sum[:])
}

// Admits reports whether the user can log in with a password of this hash. The comparison need not
// take constant time: similar hashes say nothing about similar passwords.
func (u *User) Admits(hash string) bool {
	return u.Enabled && (u.NoPass || slices.Contains(u.Passwords, hash))
}

// Open reports whether a connection may be this user without AUTH.
func (u *User) Open() bool { return u.Enabled && u.NoPass }

// SameCredentials reports whether both users have the same passwords.
func (u *User) SameCredentials(v *User) bool {
	return u.Enabled == v.Enabled && u.NoPass == v.NoPass && slices.Equal(u.Passwords, v.Passwords)
}

// Users are all users. The value never changes: With and Without return new ones.
type Users struct {
	byName map[string]*User
	names  []string // sorted
}

// NewUsers returns the users of a new cluster: the default one.
func NewUsers() *Users { return new(Users).With(newDefault()) }

// Get returns the user with a name, or nil.
func (s *Users) Get(name string) *User { return s.byName[name] }

// Names returns the names in byte order. The caller must not change them.
func (s *Users) Names() []string { return s.names }

// With returns the users with u added, or replaced if there is one of that name.
func (s *Users) With(u *User) *Users {
	c := &Users{byName: map[string]*User{u.Name: u}, names: s.names}
	for _, name := range s.names {
		if name != u.Name {
			c.byName[name] = s.byName[name]
		}
	}
	if at, found := slices.BinarySearch(s.names, u.Name); !found {
		c.names = slices.Insert(slices.Clone(s.names), at, u.Name)
	}
	return c
}

// Without returns the users without the one of a name.
func (s *Users) Without(name string) *Users {
	c := &Users{byName: map[string]*User{}}
	for _, other := range s.names {
		if other != name {
			c.byName[other] = s.byName[other]
			c.names = append(c.names, other)
		}
	}
	return c
}

// WithPassword returns the users of a node that was started with passwords, given by their hashes.
// They are those of the default user until a rule sets others.
func (s *Users) WithPassword(hashes ...string) *Users {
	u := s.Get(Default)
	if u == nil || !u.Configured {
		return s
	}
	c := *u
	c.NoPass, c.Passwords = false, hashes
	return s.With(&c)
}
