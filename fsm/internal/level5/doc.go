// Package level5 has the rules by which the state machine itself decided, up to level 5, whom a full cluster refuses
// and which keys belong to a queue. Stored logs of those levels need them to replay.
//
// The invariant: nothing here may change, and no entry of a later level reaches it.
package level5
