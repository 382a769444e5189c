// Package payload converts between objects and the values of package rdb, for DUMP, RESTORE, replicas and
// RDB files.
package payload
