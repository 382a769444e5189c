// Package promises checks this version against each release. It has tests only.
//
// TestNames: a program written against a release keeps working, so none of the names that
// it may use is gone. Both sides are listed by the same code, from the source and from the
// real program. What is known to be gone is in testdata/RELEASE.gone.
//
// TestStored: what a release has stored opens whole.
//
// Both build the releases from git's history, and are behind the tag history.
package promises
