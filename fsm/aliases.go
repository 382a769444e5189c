package fsm

import (
	"github.com/trivetdb/trivet/fsm/internal/commands/keys"
	"github.com/trivetdb/trivet/fsm/internal/commands/stream"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/commands/transaction"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/link"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/internal/replication"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/resp"
)

// This file has the public names of what the packages below fsm/internal define.

// A Message was published by an entry. Each node delivers it to its own subscribers, in the order of the log.
type Message = notify.Message

// A cluster has FirstDatabases until its setting is raised, and Databases at most. See Settings.Databases.
const FirstDatabases, Databases = keyspace.FirstDatabases, keyspace.Databases

// Settings are the values of CONFIG SET, the same on all nodes.
type Settings = settings.Settings

// Configured are the settings that a node's own configuration gives.
type Configured = settings.Configured

// SettingNames returns the names of all settings that CONFIG SET changes.
func SettingNames() []string { return settings.Names() }

// NodeMemory is the setting with the memory of the cluster's smallest member, in bytes.
const NodeMemory = settings.NodeMemory

// WorkerUsers is the setting that names the users of workers.
const WorkerUsers = settings.WorkerUsers

// WorkerMemory is how long a host counts as a worker's after it was last seen as one, in milliseconds.
const WorkerMemory = settings.WorkerMemory

// DiskFull is the setting that says that the cluster is out of disk space.
const DiskFull = settings.DiskFull

// Unset is the value that removes a setting, so that the node's flag or the default applies again.
const Unset = settings.Unset

// DefaultWorkLimit is the default of the setting work-limit, in steps.
const DefaultWorkLimit = settings.DefaultWorkLimit

// ErrUnknownSetting says that a setting does not exist or cannot be changed.
var ErrUnknownSetting = settings.ErrUnknown

// ParseSetting returns the canonical form of a value.
func ParseSetting(name, text string) (string, error) { return settings.Parse(name, text) }

// SettingLevel returns the level that the cluster needs for a setting's value.
func SettingLevel(name, value string) uint64 { return settings.LevelOf(name, value) }

// ParseBytes reads a size as in redis.conf: 100mb is 100*1024*1024, 100m is 100,000,000.
func ParseBytes(text string) (n uint64, ok bool) { return settings.ParseBytes(text) }

// BufferLimits returns client-output-buffer-limit for the two limits that trivet has: the bytes that may be
// buffered for a normal client and for a subscriber.
func BufferLimits(normal, pubsub uint64) string { return settings.BufferLimits(normal, pubsub) }

// Settings of a cluster that takes the place of a Redis under Sentinel.
const SentinelName, SentinelSaved = settings.SentinelName, settings.SentinelSaved

// Limits of slowlog-max-len and acllog-max-len.
const MaxSlow, MaxDenied = settings.MaxSlow, settings.MaxDenied

// MaxReply bounds the reply to a command or transaction, in bytes: those of its strings, and resp.ElemCost for
// each value.
const MaxReply = limits.MaxReply

// TooLarge is Read's result if the read exceeds Request.Light or Request.Modest. Clients never see it.
var TooLarge = limits.TooLarge

// Crowded is Read's result if the read has to follow a pass from NewYieldingPass. Clients never see it.
var Crowded = limits.Crowded

// An Interrupter can end a read; see Request.Interrupter.
type Interrupter = limits.Interrupter

// Interrupted is Read's result if Request.Interrupter has ended the read. Clients never see it.
var Interrupted = limits.Interrupted

// ErrDiskFull is the reply to a write for which there is no disk space. From level 5 on, another sentence may follow.
var ErrDiskFull = limits.ErrDiskFull

// A Position is a place in a replication stream: so many bytes after its start.
type Position = replication.Position

// A Feed says where the feed is.
type Feed = replication.Feed

// Effects are what an entry has added to the feed.
type Effects = replication.Effects

// KeptEffects is the size beyond which the bytes of Effects belong to the caller.
const KeptEffects = replication.KeptEffects

// A Link is what the state knows of its primary.
type Link = replication.Link

// A Source is the primary whose data a cluster has, from level 5 on.
type Source = replication.Source

// What a link is doing.
const (
	LinkConnecting = replication.LinkConnecting
	LinkSyncing    = replication.LinkSyncing
	LinkUp         = replication.LinkUp
	LinkPaused     = replication.LinkPaused
	LinkStopped    = replication.LinkStopped
)

// A Command is a row of the table with the function that runs it.
type Command = exec.Command

// An Origin is one run of a node: a process on a data directory.
type Origin = exec.Origin

// An Action is a change that operators must be able to trace: a flush, a restore, or a change of users, settings
// or the link.
type Action = exec.Action

// A Signal names a list, sorted set or stream that was created or changed, so a blocked client may find there what
// it waits for.
type Signal = exec.Signal

// A Flow says how a command changed the length of a list, sorted set or stream, in any of which libraries keep
// jobs.
type Flow = exec.Flow

// An End is one of a list, or neither.
type End = exec.End

// The ends.
const Left, Right = exec.Left, exec.Right

// A Panic is a bug of trivet that ended a command without effect.
type Panic = exec.Panic

// Lookups count the keys that a read found and missed.
type Lookups = exec.Lookups

// Calls count the commands that scripts have called, for the statistics of the node whose clients ran them.
type Calls = exec.Calls

// A Wait is what a blocking command waits for: an element in one of the keys.
type Wait = exec.Wait

// A WaitKind is a kind of value that can be waited for.
type WaitKind = exec.WaitKind

// ErrReadOnly is the reply to a write while the cluster follows a primary.
var ErrReadOnly = exec.ErrReadOnly

// Fingerprint returns a hash of a command's arguments after its name.
func Fingerprint(args [][]byte) uint64 { return exec.Fingerprint(args) }

// A Tx is the context of a command. Its fields and methods are for trivet's own commands, and may change.
type Tx = exec.Tx

// The kinds that can be waited for.
const (
	WaitNone   = exec.WaitNone
	WaitList   = exec.WaitList
	WaitZSet   = exec.WaitZSet
	WaitStream = exec.WaitStream
	WaitGroup  = exec.WaitGroup
)

// LastIDs returns the argument positions of each $ in an XREAD and of the keys they belong to.
func LastIDs(args [][]byte) (keys, ids []int) { return stream.LastIDs(args) }

// Slots is the number of hash slots in Redis Cluster.
const Slots = keys.Slots

// SlotOf returns a key's hash slot.
func SlotOf(key string) int { return keys.SlotOf(key) }

// SortDenied returns the error of a SORT with patterns for a user who may not read all keys.
func SortDenied(args [][]byte) resp.Value { return syntax.SortDenied(args) }

// ErrReturned is the reply to a pop whose elements have returned to their key before the client's node asked for
// the reply.
var ErrReturned = transaction.ErrReturned

// Delivers reports whether AddPop may wrap a command: it pops, or runs a script, which may pop.
func Delivers(c *Command) bool { return transaction.Delivers(c) }

// ErrStaleSession is the reply to a leader that another session or an operator has overtaken.
var ErrStaleSession = link.ErrStaleSession

// LinkKeepsData is in the detail of a link that has stopped rather than replace the cluster's data.
const LinkKeepsData = link.KeepsDataDetail

// MaxBlock is the size of the largest block, in bytes.
const MaxBlock = link.MaxBlock

// A BlockScanner finds the whole blocks in a stream as it arrives.
type BlockScanner = link.BlockScanner

// LacksRoom reports whether a reply to LINK|APPLY or LINK|LOAD asks to send the same again later.
func LacksRoom(v resp.Value) bool { return link.LacksRoom(v) }

// LoadOfSession returns the last argument of LOAD|BEGIN and LOAD|END for the full sync of a standby.
func LoadOfSession(session int64) string { return link.LoadOfSession(session) }

// Arguments of LINK|FOLLOW and LINK|END, which may also be empty.
const (
	FollowIfEmpty = link.FollowIfEmpty
	FollowIfNew   = link.FollowIfNew
	FollowIfSame  = link.FollowIfSame
	EndByForce    = link.EndByForce
)
