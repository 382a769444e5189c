package fsm

import (
	"github.com/trivetdb/trivet/fsm/internal/level"
)

// The features that code outside the state machine asks for.
var (
	FeatureFingerprints   = level.Fingerprints
	FeaturePartialDigests = level.PartialDigests
	FeatureBounds         = level.Bounds
	FeatureLargeWrites    = level.LargeWrites
	FeatureTrackedPops    = level.TrackedPops
	FeatureLeases         = level.Leases
	FeatureSimpledb       = level.Simpledb
	FeatureColdSnapshots  = level.ColdSnapshots
	FeatureWorkLimits     = level.WorkLimits
	FeatureEarlyCommits   = level.EarlyCommits
	FeaturePipelines      = level.Pipelines
	FeatureWaiters        = level.Waiters
	FeatureDrains         = level.Drains
	FeatureDryRuns        = level.DryRuns
	FeaturePermits        = level.Permits
	FeatureShortages      = level.Shortages
	FeatureReplication    = level.Replication
	FeatureCheckedRestore = level.CheckedRestore
	FeatureKeptScripts    = level.KeptScripts
	FeatureLinkSource     = level.LinkSource
	FeatureArchives       = level.Archives
	FeatureFeedIdentity   = level.FeedIdentity
	FeatureDiskAllowance  = level.DiskAllowance
	FeatureClientShares   = level.ClientShares
	FeatureWaitingPushes  = level.WaitingPushes
	FeatureSentinelGroups = level.SentinelGroups
	FeatureIntroductions  = level.Introductions
	FeatureKeyLayouts     = level.KeyLayouts
	FeatureTimeResets     = level.TimeResets
)

// The levels of a cluster. To find out what one allows, ask a Feature.
const (
	LevelBounds  = 1
	LevelParts   = 2
	LevelAnswers = 3
	LevelBacklog = 4
	LevelGuards  = 5

	// RollingLevel is the lowest level at which this version runs beside an older one.
	RollingLevel = 5
	// NewestLevel is the highest level that this version knows.
	NewestLevel = level.Newest
)
