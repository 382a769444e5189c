package acl

import "strings"

// Flags returns the flags of ACL GETUSER, with the default for payloads if no rule was given.
func (u *User) Flags() []string {
	flags := u.flags()
	if u.Payload == PayloadUnsaid {
		flags = append(flags, "sanitize-payload")
	}
	return flags
}

// flags returns the flags that rules have set.
func (u *User) flags() []string {
	flags := []string{"off"}
	if u.Enabled {
		flags[0] = "on"
	}
	if u.NoPass {
		flags = append(flags, "nopass")
	}
	switch u.Payload {
	case PayloadSanitized:
		flags = append(flags, "sanitize-payload")
	case PayloadTrusted:
		flags = append(flags, "skip-sanitize-payload")
	}
	return flags
}

// CommandRules returns the rules about commands, as ACL GETUSER shows them.
func (s *Selector) CommandRules() string { return strings.Join(s.commandRules(), " ") }

// commandRules returns the rules one by one, as a first argument may have spaces.
func (s *Selector) commandRules() []string {
	rules := []string{"-@all"}
	if s.AllCommands {
		rules[0] = "+@all"
	}
	for _, r := range s.Commands {
		sign := "-"
		if r.Allow {
			sign = "+"
		}
		rules = append(rules, sign+r.Name)
	}
	return rules
}

// KeyRules returns the rules about keys, as ACL GETUSER shows them.
func (s *Selector) KeyRules() string {
	if s.AllKeys {
		return "~*"
	}
	var rules []string
	for _, k := range s.Keys {
		prefix := map[Access]string{Read: "%R~", Write: "%W~", Read | Write: "~"}[k.Access]
		rules = append(rules, prefix+k.Pattern)
	}
	return strings.Join(rules, " ")
}

// ChannelRules returns the rules about channels, as ACL GETUSER shows them.
func (s *Selector) ChannelRules() string {
	if s.AllChannels {
		return "&*"
	}
	var rules []string
	for _, pattern := range s.Channels {
		rules = append(rules, "&"+pattern)
	}
	return strings.Join(rules, " ")
}

// DatabaseRules returns the rule about databases, as ACL GETUSER shows it.
func (s *Selector) DatabaseRules() string {
	if s.Databases == NoDatabases() {
		return ""
	}
	return s.Databases.String()
}

// line returns the selector as ACL LIST shows it. Only the selectors of a confined user show their databases, so
// that other users look as they do in Redis.
func (s *Selector) line(confined bool) string {
	var rules []string
	if keys := s.KeyRules(); keys != "" {
		rules = append(rules, keys)
	}
	if !s.AllChannels {
		rules = append(rules, "resetchannels")
	}
	if channels := s.ChannelRules(); channels != "" {
		rules = append(rules, channels)
	}
	if confined {
		rules = append(rules, s.Databases.String())
	}
	return strings.Join(append(rules, s.CommandRules()), " ")
}

// Line returns the user as ACL LIST shows it.
func (u *User) Line() string {
	line := append([]string{"user", u.Name}, u.Flags()...)
	for _, hash := range u.Passwords {
		line = append(line, "#"+hash)
	}
	confined := u.Confined()
	for i := range u.Selectors {
		if rules := u.Selectors[i].line(confined); i == 0 {
			line = append(line, rules)
		} else {
			line = append(line, "("+rules+")")
		}
	}
	return strings.Join(line, " ")
}

// Rules returns rules that make a new user equal to u. Equal users have equal rules.
func (u *User) Rules() []string {
	rules := u.flags()
	if u.Configured {
		rules = append(rules, Configured)
	}
	for _, hash := range u.Passwords {
		rules = append(rules, "#"+hash)
	}
	for i := range u.Selectors {
		own := u.Selectors[i].rules()
		if i > 0 {
			own = []string{"(" + strings.Join(own, " ") + ")"}
		}
		rules = append(rules, own...)
	}
	return rules
}

func (s *Selector) rules() []string {
	var rules []string
	for _, line := range []string{s.KeyRules(), s.ChannelRules()} {
		rules = append(rules, words(line)...)
	}
	if !s.Databases.All() {
		rules = append(rules, s.Databases.String())
	}
	return append(rules, s.commandRules()...)
}
