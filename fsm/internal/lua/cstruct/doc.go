// Package cstruct is the library struct of scripts, which packs values as C lays out its
// structs. In Go, struct is a keyword and cannot name a package.
package cstruct
