package disk

import "syscall"

// direct is the flag of a file whose writes pass the kernel's cache by.
const direct = syscall.O_DIRECT
