package geo

import (
	"github.com/trivetdb/trivet/fsm/internal/commands/rewrite"
	"github.com/trivetdb/trivet/fsm/internal/exec"
)

// Commands has the handlers of this family.
var Commands = exec.Family{
	"GEOADD":               {Run: geoAdd},
	"GEODIST":              {Run: geoDist},
	"GEOHASH":              {Run: geoHash},
	"GEOPOS":               {Run: geoPos},
	"GEOSEARCH":            {Run: geoSearch},
	"GEOSEARCHSTORE":       {Run: geoSearchStore, Rewrite: rewrite.Lossy(rewrite.Values)},
	"GEORADIUS":            {Run: geoRadius(geoSyntax{store: true}), Rewrite: rewrite.Lossy(rewrite.Values)},
	"GEORADIUS_RO":         {Run: geoRadius(geoSyntax{})},
	"GEORADIUSBYMEMBER":    {Run: geoRadius(geoSyntax{member: true, store: true}), Rewrite: rewrite.Lossy(rewrite.Values)},
	"GEORADIUSBYMEMBER_RO": {Run: geoRadius(geoSyntax{member: true})},
}
