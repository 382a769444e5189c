// Package geo has the arithmetic of Redis's geo commands: cells of the map, which are
// the scores of a sorted set, and the shapes that GEOSEARCH looks into. It follows
// Redis step by step, so that scores and distances come out the same.
package geo
