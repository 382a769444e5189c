package fsm_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/test/older/recording"
	"github.com/trivetdb/trivet/test/random"
)

// A recordedRun is a recording and its case.
type recordedRun struct {
	*recording.Recording
	c *recording.Case
}

func (r recordedRun) check() error { return r.Check(r.c) }

// recordedRuns returns the recordings. Those of long cases need the tag long.
func recordedRuns(t *testing.T) (runs []recordedRun) {
	t.Helper()
	files, err := recording.Load("testdata/recorded")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		for _, r := range f.Recordings {
			if c := f.Case(r.Case); !c.Long || random.Long {
				runs = append(runs, recordedRun{r, c})
			}
		}
		if missing := f.Missing(level.Released); len(missing) > 0 {
			t.Errorf("%s has no recording of %v: go run ./test/older/record", f.Path, missing)
		}
	}
	return runs
}

// TestRecordings replays logs at each released level, and wants the replies, messages, state, steps and replication
// stream that the releases had. Anything else would make nodes differ in a rolling upgrade. So a failure is never fixed
// by recording again: the new behaviour needs a new level.
func TestRecordings(t *testing.T) {
	t.Parallel()
	for _, r := range recordedRuns(t) {
		t.Run(r.Run.String(), func(t *testing.T) {
			if !r.c.Long { // those need much memory
				t.Parallel()
			}
			if err := r.check(); err != nil {
				t.Errorf("%v\nTo see what the releases did: go run ./test/older/record %v", err, r.Run)
			}
		})
	}
}

// TestFeaturesTooEarly switches each feature on one level too early, and wants a recording to notice. It must not be
// parallel, since the switch holds for the whole process.
func TestFeaturesTooEarly(t *testing.T) {
	runs := recordedRuns(t)
	for _, f := range level.Features() {
		if !level.Replicated(f) || f.Level() > level.Released+1 || unnoticeable[f] != "" {
			continue
		}
		switch r, ok := firstToNotice(runs, f); {
		case !ok:
			t.Errorf("no recording notices this at level %d, so add a case to testdata/recorded/gates.txt: %v", f.Level()-1, f)
		case r.check() != nil:
			t.Fatalf("%v fails with all features at their levels", r.Run)
		default:
			t.Logf("%v notices: %v", r.Run, f)
		}
	}
}

// unnoticeable says why a feature alone can make no difference to a log.
var unnoticeable = map[*level.Feature]string{
	level.Leases:    "only a script's call asks for it, and that needs BlockingInScripts first, of the same level",
	level.Pipelines: "only a command that no release knows asks for it",
	level.Waiters:   "only commands and encodings that no release knows ask for it",
}

// likely has the start of the name of a case that notices a feature. It only saves the search through all others.
var likely = map[*level.Feature]string{
	level.Bounds:             "atomic-flag",
	level.CodeSize:           "scripts-and-maxmemory",
	level.Simpledb:           "load-by-merging",
	level.NewerStrings:       "transcript-condition",
	level.BitOperators:       "transcript-bitmap",
	level.FieldExpiry:        "transcript-hashexpire",
	level.NoValues:           "transcript-hash",
	level.CompactScan:        "transcript-hash",
	level.StreamReferences:   "transcript-streamreferences",
	level.ApproximateTrim:    "transcript-stream",
	level.Idempotence:        "transcript-idempotent",
	level.StreamClaims:       "transcript-streamclaim",
	level.NewerValues:        "load-of-expiring-fields",
	level.Redis72Errors:      "transcript-function",
	level.BlockingInScripts:  "transcript-streamgroup",
	level.DeepScripts:        "transcript-script",
	level.ScriptPermissions:  "permissions-of-scripts",
	level.ScriptInspection:   "loose-arguments",
	level.WorkLimits:         "limit-flag",
	level.LongLargeWrites:    "large-write-behind-long-entry",
	level.Shortages:          "settings-of-level-4",
	level.PacedExpiry:        "due-jobs-and-keys",
	level.ReturnedDeadlines:  "raise-to-4",
	level.Replication:        "loose-arguments",
	level.CheckedRestore:     "load-of-newer-state",
	level.NewestValues:       "load-of-newer-library",
	level.NewerDumps:         "newer-dumps",
	level.Redis8Arguments:    "loose-arguments",
	level.Redis8Events:       "transcript-condition",
	level.PastDeadlines:      "transcript-setoptions",
	level.InfiniteIncrements: "transcript-increx",
	level.ShortGeoDigits:     "transcript-geo",
	level.WeightedCount:      "transcript-zstore",
	level.FieldOptions:       "transcript-hashexpire",
	level.CheapExpiredFields: "expired-fields",
	level.CheapRandomKey:     "expired-keys",
	level.CheapListSearch:    "transcript-list",
	level.QueueOffsets:       "transcript-queue",
	level.QueueIDWindow:      "due-jobs",
	level.StreamArguments:    "loose-arguments",
	level.StreamDumps:        "message-from",
	level.StreamDumpWork:     "message-from",
	level.StreamInfo:         "message-from",
	level.StreamLag:          "transcript-streamlag",
	level.StreamRevisions:    "watched-stream",
	level.ReferenceTrim:      "transcript-streamref",
	level.ClaimOrder:         "transcript-streamclaim",
	level.IdempotenceRecords: "settings-of-level-4",
	level.ContentIDs:         "message-from",
	level.Redis8Scripts:      "raise-to-4",
	level.Redis8ScriptCalls:  "loose-arguments",
	level.ShortBatches:       "large-batches",
	level.Redis8Permissions:  "permissions",
	level.KeptScripts:        "scripts-and-max",
	level.CheapCode:          "transcript-function",
	level.ClientShares:       "size-of-large-writes",
	level.LinkSource:         "link",
	level.FeedIdentity:       "feed",
	level.Archives:           "feed",
	level.FullRestores:       "backup-that-does-not-fit",
	level.NamedLimits:        "headroom-of-memory",
	level.WaitingPushes:      "headroom-of-memory",
	level.KeptLibraries:      "load",
	level.MemoryShares:       "memory-of-changes",
	level.PinnedGrowth:       "full-memory",
	level.DiskWaits:          "headroom-on-full-disk",
	level.UnloadedMoves:      "transcript-copy",
	level.PromotedFeeds:      "promotion-with-replicas",
	level.ChainedLag:         "feed",
	level.PlainErrors:        "load-of-newer-values",
	level.PackedKeys:         "full-memory",
	level.KeyLayouts:         "limits-by-library",
	level.ManyScripts:        "many-scripts",
	level.OwnUsers:           "promotion-with-replicas",
	level.PagedKeys:          "full-memory",
	level.RepeatedReads:      "repeated-reads",
	level.CappedWrites:       "capped-stream",
	level.OmittedKeys:        "omitted-key",
	level.MoreDatabases:      "primary-in-database-20",
	level.DatabaseQuotas:     "quota-too-early",
	level.UserDatabases:      "database-rules",
	level.ConfiguredSettings: "load-over-a-flag",
}

// firstToNotice returns a run that fails if a feature comes one level too early.
func firstToNotice(runs []recordedRun, f *level.Feature) (_ recordedRun, ok bool) {
	var first, rest []recordedRun
	for _, r := range runs {
		switch {
		case uint64(r.Level) != f.Level()-1:
		case strings.HasPrefix(r.Case, likely[f]):
			first = append(first, r)
		default:
			rest = append(rest, r)
		}
	}
	defer level.SwitchOnEarly(f)()
	for _, r := range slices.Concat(first, rest) {
		if r.check() != nil {
			return r, true
		}
	}
	return recordedRun{}, false
}
