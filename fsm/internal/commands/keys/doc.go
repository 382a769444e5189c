// Package keys has the commands on keys of any type and on databases.
package keys
