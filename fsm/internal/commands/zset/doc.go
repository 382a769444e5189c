// Package zset has the commands on sorted sets.
package zset
