//go:build deadly

package spec

func init() {
	add(&Row{Name: "DEADLY", Arity: 1, Flags: Write, Memory: Builds, Role: Measured, Propagation: Indirect, Group: Server, Since: "7.2.0", Summary: "End the process."})
}
