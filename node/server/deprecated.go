package server

import "github.com/trivetdb/trivet/fsm/spec"

// Specs returns the rows of all commands that a server knows, sorted by name.
//
// Deprecated: Use [spec.All].
func Specs() []*spec.Row {
	var rows []*spec.Row
	for _, r := range newTable().all {
		rows = append(rows, r.Row)
	}
	return rows
}

// passwords returns Passwords, with the deprecated Password in front.
func (o *Options) passwords() []string {
	if o.Password == "" {
		return o.Passwords
	}
	return append([]string{o.Password}, o.Passwords...)
}

// NotSure begins the error of a removal that is only carried out if its consequences are
// confirmed.
//
// Deprecated: Use spec.ErrorID("removal-unconfirmed").
const NotSure = "not without YES: "
