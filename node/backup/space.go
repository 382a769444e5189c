package backup

// RestoreSpace returns the free disk space that each node needs to restore a backup of so many bytes: for its parts,
// for the data that they become, and an eighth of its size for the log and the reserve.
func RestoreSpace(size int64) int64 { return 2*size + size/8 }
