package spec

import "github.com/trivetdb/trivet/fsm/acl"

// KeyAccess returns a letter for the permission that each key needs: r to read, w to write, b for
// both and - for neither. The last letter applies to all further keys.
//
// Deprecated: Use [Row.UseAt].
func (r *Row) KeyAccess() string {
	letters := map[acl.Access]string{0: "-", acl.Read: "r", acl.Write: "w", acl.Read | acl.Write: "b"}
	all := ""
	for _, use := range r.uses() {
		all += letters[use.access()]
	}
	return all
}
