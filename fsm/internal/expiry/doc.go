// Package expiry removes what has expired and returns the jobs that are due. It also sets a wrong time back.
//
// Each entry does a limited amount, so that clients do not wait long. Expired keys and fields are hidden
// until their turn comes. What an entry removes is replicated behaviour: other amounts or another order
// need a new level.
package expiry
