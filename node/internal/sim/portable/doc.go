// Package portable keeps the parts of a data directory on a simulated disk: see [FS]. On a real disk that is
// the job of bbolt, raft's file snapshot store and package disk, which all need the operating
// system's files. Package store puts its checks on top of either.
package portable
