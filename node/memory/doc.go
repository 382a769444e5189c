// Package memory reports how much memory the process may use and how much it uses, and holds
// all of trivet's policy for the garbage collector.
//
// [Allowed], [Ceiling], [Machine], [ReadHeap] and [Resident] only read. [Collect] forces a collection.
//
// The runtime's settings belong to the whole process, and tests run many nodes in one. A node
// therefore never changes them: the program does, by calling [TuneGC].
package memory
