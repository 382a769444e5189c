// Package move tests the commands that move data, against real Redis servers, Sentinels and Redis Clusters: with
// every pairing of sides, killed at every step, and with the mistakes that operators make. It needs the build tag
// redis.
package move
