// Package promises checks this version against each release. It has tests only.
//
// TestNames: a program that follows a release's manual keeps working, so none of the names that
// it may use is gone. Go names are not among them. Both sides are listed by the same code, from the
// source and from the real program. What is known to be gone is in testdata/RELEASE.gone.
//
// TestStored: what a release has stored opens whole.
//
// Both build the releases from git's history, and are behind the tag history.
package promises
