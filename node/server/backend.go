package server

import (
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/server/internal/pubsub"
)

// The contract between a node and its server. Package node/internal/backend explains each type.
type (
	Ports         = backend.Ports
	Backend       = backend.Backend
	Place         = backend.Place
	Feeder        = backend.Feeder
	SyncRefusal   = backend.SyncRefusal
	SyncRequest   = backend.SyncRequest
	Member        = backend.Member
	Usage         = backend.Usage
	Status        = backend.Status
	ClusterStatus = backend.ClusterStatus
	Problem       = backend.Problem
	Database      = backend.Database
	FullQueue     = backend.FullQueue
	LinkStatus    = backend.LinkStatus
	FeedStatus    = backend.FeedStatus
)

// Peers are the other nodes, as far as they count this one's subscribers.
type Peers = pubsub.Peers

// RefreshCountsEvery is how often the node must call RefreshCounts.
const RefreshCountsEvery = pubsub.RefreshEvery

// What a Problem is about.
const (
	CheckProducers = backend.CheckProducers
	CheckArchive   = backend.CheckArchive
	CheckBackup    = backend.CheckBackup
)

// The errors of a Backend.
var (
	ErrNoLeader = backend.ErrNoLeader // the command was certainly not applied
	ErrFull     = backend.ErrFull     // an ErrNoLeader: the leader's log has no room
	ErrUnknown  = backend.ErrUnknown  // the write may or may not have been applied
)
