// Package orphan keeps servers from outliving a test that panics, times out or is killed.
package orphan
