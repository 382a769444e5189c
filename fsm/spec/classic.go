package spec

// Rows of classic ports have no Uses: permission is that of the Redis command in As.
var classicRows = []Row{
	{Name: "CLASSIC|GET", Arity: 2, Flags: Read | Fast | ClassicOnly, Memory: Builds, Keys: Keys{1, 1, 1}, Group: Classic, Since: "1.0.0",
		As:      "GET",
		Summary: "Get the value at a key, with its type."},
	{Name: "CLASSIC|SET", Arity: 3, Flags: Write | DenyOOM | ClassicOnly | Typed, Memory: Builds, Role: SetsString, Propagation: Rewritten, Keys: Keys{1, 1, 1}, Group: Classic, Since: "1.0.0",
		As:      "SET",
		Summary: "Set a key to a value of any type. Returns 1."},
	{Name: "CLASSIC|DELETE", Arity: 2, Flags: Write | ClassicOnly, Memory: Builds, Role: Measured, Propagation: Rewritten, Keys: Keys{1, 1, 1}, Group: Classic, Since: "1.0.0",
		As:      "DEL",
		Summary: "Delete a key. Returns 1, or 0 if it does not exist."},
	{Name: "CLASSIC|FLUSH", Arity: 1, Flags: Write | ClassicOnly, Memory: Builds, Role: Measured, Propagation: Rewritten, Group: Classic, Since: "1.0.0",
		As:      "FLUSHDB",
		Summary: "Delete all keys and return their count."},
	{Name: "CLASSIC|MGET", Arity: -1, Flags: Read | Fast | NoMandatoryKeys | ClassicOnly, Memory: Builds, Keys: Keys{1, -1, 1}, Group: Classic, Since: "1.0.0",
		As:      "MGET",
		Summary: "Get the values at several keys, with their types."},
	{Name: "CLASSIC|MSET", Arity: -1, Flags: Write | DenyOOM | NoMandatoryKeys | ClassicOnly | Typed, Memory: Builds, Role: StoresString, Propagation: Rewritten, Keys: Keys{1, -1, 2}, Group: Classic, Since: "1.0.0",
		As:      "MSET",
		Summary: "Set several keys to values of any type. Returns the number of pairs."},
}
