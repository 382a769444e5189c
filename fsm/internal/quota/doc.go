// Package quota measures queues against their limits. It keeps no state: the data and the settings are all it needs.
// Which senders may exceed a limit follows the rule for a full cluster, in package limits.
package quota
