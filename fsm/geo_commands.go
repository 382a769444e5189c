package fsm

import "github.com/trivetdb/trivet/fsm/internal/exec"

// geoCommands has the code for the rows of package spec.
var geoCommands = exec.Family{
	"GEOADD":               {Run: geoAdd},
	"GEODIST":              {Run: geoDist},
	"GEOHASH":              {Run: geoHash},
	"GEOPOS":               {Run: geoPos},
	"GEOSEARCH":            {Run: geoSearch},
	"GEOSEARCHSTORE":       {Run: geoSearchStore, Rewrite: lossy(asValues)},
	"GEORADIUS":            {Run: geoRadius, Rewrite: lossy(asValues)},
	"GEORADIUS_RO":         {Run: geoRadiusRO},
	"GEORADIUSBYMEMBER":    {Run: geoRadiusByMember, Rewrite: lossy(asValues)},
	"GEORADIUSBYMEMBER_RO": {Run: geoRadiusByMemberRO},
}
