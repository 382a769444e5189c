package fsm

import "github.com/trivetdb/trivet/fsm/internal/settings"

// QueueLimits is the setting with the limits of queues.
const QueueLimits = settings.QueueLimits

// KeyLayouts is the setting with the leader's layout.Set.
const KeyLayouts = settings.KeyLayouts

// A QueueLimit bounds each of the queues that match a pattern.
type QueueLimit = settings.QueueLimit

// ReadQueueLimits returns the valid rules in a value of that setting.
func ReadQueueLimits(text string) []QueueLimit { return settings.ReadQueueLimits(text) }

// FormatQueueLimits is the inverse of ReadQueueLimits.
func FormatQueueLimits(rules []QueueLimit) string { return settings.FormatQueueLimits(rules) }
