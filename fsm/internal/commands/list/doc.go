// Package list has the commands on lists.
package list
