package spec

// A Tip tells clients and proxies how to send a command to several nodes and how to
// combine the replies. The names and meanings are Redis's.
type Tip uint16

// The tips.
const (
	Nondeterministic Tip = 1 << iota // the reply may differ for the same data
	AnyOrder                         // the order of the reply may differ

	// where to send the command
	AllNodes
	AllShards
	MultiShard
	SpecialRequest

	// how to combine the replies
	AllSucceeded
	OneSucceeded
	LogicalAnd
	Min
	Sum
	SpecialResponse
)

var tipNames = []named[Tip]{
	{Nondeterministic, "nondeterministic_output"}, {AnyOrder, "nondeterministic_output_order"},
	{AllNodes, "request_policy:all_nodes"}, {AllShards, "request_policy:all_shards"},
	{MultiShard, "request_policy:multi_shard"}, {SpecialRequest, "request_policy:special"},
	{AllSucceeded, "response_policy:all_succeeded"}, {OneSucceeded, "response_policy:one_succeeded"},
	{LogicalAnd, "response_policy:agg_logical_and"}, {Min, "response_policy:agg_min"},
	{Sum, "response_policy:agg_sum"}, {SpecialResponse, "response_policy:special"},
}

// Names returns Redis's names of the tips.
func (t Tip) Names() []string { return namesOf(t, tipNames) }
