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
	"GEORADIUS":            {Run: geoRadius, Rewrite: rewrite.Lossy(rewrite.Values)},
	"GEORADIUS_RO":         {Run: geoRadiusRO},
	"GEORADIUSBYMEMBER":    {Run: geoRadiusByMember, Rewrite: rewrite.Lossy(rewrite.Values)},
	"GEORADIUSBYMEMBER_RO": {Run: geoRadiusByMemberRO},
}
