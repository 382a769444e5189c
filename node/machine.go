package node

import (
	"os"
	"strings"
	"sync"
)

// thisMachine identifies the machine that the process runs on. Linux's boot ID is better than the hostname: containers on one
// machine share it, and machines that were made from one image do not.
var thisMachine = sync.OnceValue(func() string {
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err == nil {
		return "boot-" + strings.TrimSpace(string(id))
	}
	name, _ := os.Hostname()
	return name
})
