package access

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/server/internal/command"
)

// A UserLine is what a file says of a user.
type UserLine struct {
	Name  string
	Rules []string // as for ACL SETUSER, for a user without any
}

// ParseUsers reads users, one per line as ACL LIST shows them: "user joe on >secret ~*
// +@read". It skips empty lines, those that begin with #, and what follows a # that stands
// alone. The error lists all faults, and contains no password.
func ParseUsers(text string) (users []UserLine, err error) {
	var faults []error
	names := vocabulary{command.NewTable()}
	number := 0
	for line := range strings.Lines(text) {
		number++
		words := strings.Fields(line)
		if len(words) == 0 || words[0][0] == '#' {
			continue
		}
		if comment := slices.Index(words, "#"); comment > 1 {
			words = words[:comment]
		}
		if len(words) < 2 || words[0] != "user" {
			faults = append(faults, fmt.Errorf("line %d does not start with: user name", number))
			continue
		}
		u := UserLine{words[1], words[2:]}
		_, fault := acl.NewUsers().Edit(u.Name, u.fromScratch(), names)
		switch {
		case strings.Contains(line, "\x00"): // a crash can leave zeros at the end of a file
			faults = append(faults, fmt.Errorf("line %d has a zero byte, so the file is probably damaged", number))
		case strings.Index(u.Name, ">") > 0:
			faults = append(faults, fmt.Errorf("line %d has no space between the user name and the > of a password", number))
		case u.lacksName():
			faults = append(faults, fmt.Errorf("line %d has no user name: the word after \"user\" is a rule", number))
		case fault != "":
			faults = append(faults, fmt.Errorf("line %d%s: %s", number, u.label(), u.hide(fault)))
		case slices.ContainsFunc(users, func(v UserLine) bool { return v.Name == u.Name }):
			faults = append(faults, fmt.Errorf("line %d: user %s is there twice", number, u.Name))
		}
		users = append(users, u)
	}
	return users, errors.Join(faults...)
}

// lacksName reports whether the first rule has taken the place of the name, as after an empty
// template variable. A user may be called on or off if the line also says which of them it is.
func (u UserLine) lacksName() bool {
	isSwitch := func(word string) bool { return strings.EqualFold(word, "on") || strings.EqualFold(word, "off") }
	return acl.HoldsPassword(u.Name) || ruleOnly.MatchString(u.Name) || isSwitch(u.Name) && !slices.ContainsFunc(u.Rules, isSwitch)
}

// fromScratch returns rules that also remove what the user had before.
func (u UserLine) fromScratch() []string { return append([]string{"reset"}, u.Rules...) }

var (
	plainName = regexp.MustCompile(`^[\w.@-]+$`)
	// ruleOnly matches the rules that nobody takes for a name.
	ruleOnly    = regexp.MustCompile(`(?i)^([~&+]|-@|%[RW]+~|db=|(all(keys|channels|commands|dbs)|no(pass|commands)|reset(pass|keys|channels|dbs)?)$)`)
	commandRule = regexp.MustCompile(`^[+-]@?[a-zA-Z|._-]+$`)
	// quotedRule matches the errors of acl.Users.Edit that quote a rule.
	quotedRule = regexp.MustCompile(`^(?:Error in ACL SETUSER modifier '(.*)': ([A-Z].*)|(Unmatched parenthesis in acl selector) starting at '(.*)'\.)$`)
)

// label names the user in an error, unless a missing space may have joined a password to the name.
func (u UserLine) label() string {
	if !plainName.MatchString(u.Name) {
		return ""
	}
	return ", user " + u.Name
}

// hide replaces the rule in an error text by its position. Any word that is not a valid rule may be
// a password without its >, or the rest of one that has a space.
func (u UserLine) hide(text string) string {
	m := quotedRule.FindStringSubmatch(text)
	if m == nil {
		return text
	}
	rule, why := m[1]+m[4], m[2]+m[3]
	first, _, _ := strings.Cut(rule, " ") // of a selector
	at := slices.Index(u.Rules, first)
	afterPassword := at > 0 && strings.ContainsRune("<>", rune(u.Rules[at-1][0]))
	word := fmt.Sprintf("word %d", at+3) // after "user" and the name
	switch {
	case afterPassword:
		return fmt.Sprintf("%s: %s; if it belongs to the password before it, give that as # and its SHA-256, since > allows no spaces", word, why)
	case commandRule.MatchString(rule):
		return fmt.Sprintf("%s, %s: %s", word, rule, why)
	case why == "Syntax error":
		return word + " is not a valid rule; a password needs > in front of it"
	}
	return word + ": " + why
}

// UserChange returns the arguments of an ACL SETUSER that makes a user what the line says,
// or nil if the user is so already.
func (c *Control) UserChange(users *acl.Users, u UserLine) (args [][]byte, err error) {
	rules := u.fromScratch()
	changed, fault := users.Edit(u.Name, rules, vocabulary{c.cfg.Table})
	if fault != "" {
		return nil, fmt.Errorf("user %s: %s", u.Name, u.hide(fault))
	}
	if old := users.Get(u.Name); old != nil && slices.Equal(old.Rules(), changed.Get(u.Name).Rules()) {
		return nil, nil
	}
	args = [][]byte{nil, []byte("SETUSER"), []byte(u.Name)}
	for _, rule := range acl.Sealed(rules) {
		args = append(args, []byte(rule))
	}
	return args, nil
}
