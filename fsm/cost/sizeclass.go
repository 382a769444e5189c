package cost

import "math/bits"

// SizeClasses is the number of size classes. Where clients wait for memory, each class has a reserve, so that
// jobs of one size cannot hold up all others.
const SizeClasses = 5

// SizeClass returns the class of so many bytes. The bounds are 32 KiB, 256 KiB, 2 MiB and 16 MiB. Others need a new level.
func SizeClass(bytes int) int { return min((bits.Len(uint(bytes>>15))+2)/3, SizeClasses-1) }

// A ClassSet has a bit for each size class.
type ClassSet uint8

// AnySize stands for all classes together, in a bit of its own.
const AnySize ClassSet = 1 << SizeClasses
