package backup

// RestoreSpace returns the free disk space that each node of a running cluster needs to restore a backup of so many bytes: for its parts,
// for the data that they become, and an eighth of its size for the log and the reserve.
func RestoreSpace(size int64) int64 { return 2*size + size/8 }

// FoundingSpace returns the size of a volume on which a new cluster can begin with a backup of so many bytes.
func FoundingSpace(size int64) int64 { return size + size/4 }

// FoundingAdvice ends the error for a cluster that has less than RestoreSpace.
const FoundingAdvice = "; a new cluster needs less, with trivet serve --restore or the chart's restore.offline"
