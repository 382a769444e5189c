package main

import (
	"fmt"
	"strconv"
	"strings"
)

// An intFlag keeps its parse error instead of returning it, so that serve can report all
// configuration errors at once. It implements pflag.Value.
type intFlag struct {
	value *int
	name  string
	err   error
}

// Set implements pflag.Value.
func (f *intFlag) Set(s string) error {
	v, err := strconv.Atoi(strings.TrimSpace(s))
	if err != nil {
		f.err = fmt.Errorf("%s %q: use a whole number", f.name, s)
		return nil
	}
	*f.value, f.err = v, nil
	return nil
}

// String implements pflag.Value.
func (f *intFlag) String() string {
	if f.value == nil {
		return "0"
	}
	return strconv.Itoa(*f.value)
}

// Type implements pflag.Value.
func (f *intFlag) Type() string { return "int" }
