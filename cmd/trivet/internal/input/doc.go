// Package input reads values as people write them: booleans, sizes, addresses, URLs and YAML.
// Flags, variables, the configuration file and contexts all go through it, so a spelling that
// works in one works in all.
//
// Its errors never quote a URL or a YAML value, because those may hold a password.
package input
