package rdb

import (
	"errors"
	"fmt"
)

// A ModuleError says that a key holds what only a module of Redis can read. [errors.As] finds one
// in the [KeyError] of such a key.
//
// Deprecated: Use [KeyError] and [ErrForeign].
type ModuleError struct {
	DB          int
	Key, Module string
}

func (e *ModuleError) Error() string {
	return fmt.Sprintf("key %q of database %d holds a value of the module type %q, which only that module can read", e.Key, e.DB, e.Module)
}

// As converts the error to a [ModuleError] if that is the target, and the key is a module's.
func (e *KeyError) As(target any) bool {
	to, wanted := target.(**ModuleError)
	var module moduleValue
	if !wanted || !errors.As(e.Err, &module) {
		return false
	}
	*to = &ModuleError{e.DB, e.Name, string(module)}
	return true
}
