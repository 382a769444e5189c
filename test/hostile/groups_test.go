//go:build hostile

package hostile

// groups are all inputs, by the sections of the issue.
var groups = []group{
	scripts, scripts.withCap(), commands, commands.withCap(), backlogs, backlogs.withCap(),
	patterns, fromMembers, kept, strangers, gossips, forgeries, remote, browsers, users, crowds,
}
