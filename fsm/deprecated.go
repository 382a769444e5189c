package fsm

import (
	"math"

	"github.com/trivetdb/trivet/fsm/glob"
	"github.com/trivetdb/trivet/fsm/spec"
)

// A Spec describes a command.
//
// Deprecated: Use [spec.Row].
type Spec = spec.Row

// A Flag says how a command may be used.
//
// Deprecated: Use [spec.Flag].
type Flag = spec.Flag

// Keys are the positions of a command's keys.
//
// Deprecated: Use [spec.Keys].
type Keys = spec.Keys

// The flags of commands. From Internal on, their numeric values differ from those of ebad5f3.
//
// Deprecated: Use the constants of package spec.
const (
	Write           = spec.Write
	Read            = spec.Read
	Local           = spec.Local
	DenyOOM         = spec.DenyOOM
	Admin           = spec.Admin
	PubSub          = spec.PubSub
	NoScript        = spec.NoScript
	Blocking        = spec.Blocking
	Loading         = spec.Loading
	Stale           = spec.Stale
	SkipMonitor     = spec.SkipMonitor
	SkipSlowlog     = spec.SkipSlowlog
	Asking          = spec.Asking
	Fast            = spec.Fast
	NoAuth          = spec.NoAuth
	NoAsyncLoading  = spec.NoAsyncLoading
	NoMulti         = spec.NoMulti
	MovableKeys     = spec.MovableKeys
	AllowBusy       = spec.AllowBusy
	NoMandatoryKeys = spec.NoMandatoryKeys
	Protected       = spec.Protected
	Logged          = spec.Logged
	Container       = spec.Container
	ClassicOnly     = spec.ClassicOnly
	Typed           = spec.Typed
	Internal        = spec.Internal
	Unqueued        = spec.Unqueued
	Subscriber      = spec.Subscriber
	Alias           = spec.Alias
	CountAt1        = spec.CountAt1
	CountAt2        = spec.CountAt2
)

// ClassicName returns the name of the row for a command on a classic port.
//
// Deprecated: Use [spec.ClassicName].
func ClassicName(name string) string { return spec.ClassicName(name) }

// Match reports whether s matches a glob-style pattern of Redis.
//
// Deprecated: Use [glob.Count], which limits the work.
func Match(pattern, s string) bool {
	ok, _ := glob.Count(pattern, s, math.MaxInt)
	return ok
}
