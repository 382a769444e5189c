// Package quota measures queues against their limits. It keeps no state and knows no key name: the data, the limits and the
// layouts in the settings are all it needs. Who may exceed a limit is decided elsewhere.
package quota
