package fsmtest

import "maps"

// groupTails are tails for the commands of consumer groups.
var groupTails = map[string][][]string{
	"XREADGROUP":            {{"GROUP", "g", "c", "STREAMS", "a", ">"}, {"GROUP", "h", "d", "NOACK", "STREAMS", "a", "b", ">", "0"}, {"GROUP", "g", "d", "COUNT", "2", "BLOCK", "1", "STREAMS", "a", ">"}, {"GROUP", "g", "c", "STREAMS", "a", "0"}, {"GROUP", "g", "e", "CLAIM", "5", "COUNT", "3", "STREAMS", "a", ">"}},
	"XGROUP|CREATE":         {{"g", "0", "MKSTREAM"}, {"g", "0", "MKSTREAM"}, {"h", "$", "MKSTREAM"}, {"h", "5-1"}},
	"XGROUP|SETID":          {{"g", "0"}, {"h", "5-1"}, {"g", "$", "ENTRIESREAD", "7"}},
	"XGROUP|DESTROY":        {{"h"}},
	"XGROUP|CREATECONSUMER": {{"g", "c"}, {"g", "e"}},
	"XGROUP|DELCONSUMER":    {{"g", "c"}, {"g", "e"}, {"h", "d"}},
	"XINFO|CONSUMERS":       {{"g"}, {"h"}},
	"XCFGSET":               {{"IDMP-DURATION", "1"}, {"IDMP-DURATION", "1"}, {"IDMP-DURATION", "1", "IDMP-MAXSIZE", "20"}},
	"XIDMPRECORD":           {{"p", "1", "5-0"}, {"p", "2", "5-0"}, {"q", "1", "5-1"}, {"p", "3", "7"}},
	"XACK":                  {{"g", "5-0", "5-1"}, {"g", "9", "7"}, {"h", "5-0"}},
	"XDELEX":                {{"IDS", "2", "5-0", "5-1"}, {"DELREF", "IDS", "2", "7", "9"}, {"ACKED", "IDS", "3", "5-0", "5-1", "9"}},
	"XACKDEL":               {{"g", "IDS", "2", "5-0", "5-1"}, {"g", "DELREF", "IDS", "2", "7", "9"}, {"h", "ACKED", "IDS", "1", "5-0"}},
	"XNACK":                 {{"g", "FAIL", "IDS", "3", "5-0", "5-1", "7"}, {"g", "SILENT", "IDS", "2", "9", "5-0", "FORCE"}, {"h", "FATAL", "IDS", "1", "5-0", "RETRYCOUNT", "3"}},
	"XPENDING":              {{"g"}, {"g", "-", "+", "9"}, {"g", "IDLE", "3", "-", "+", "9", "c"}},
	"XCLAIM":                {{"g", "c", "0", "5-0", "5-1", "7"}, {"g", "e", "2", "5-1", "5-2", "7", "FORCE", "JUSTID"}, {"h", "d", "0", "5-0", "FORCE", "RETRYCOUNT", "4"}},
	"XAUTOCLAIM":            {{"g", "c", "5", "0"}, {"g", "e", "0", "-", "COUNT", "2", "JUSTID"}},
}

func init() {
	maps.Copy(Tails, groupTails)
	groupOptions["stream"] = append(groupOptions["stream"], [][]string{
		{"FORCE"}, {"JUSTID"}, {"IDLE", "3"}, {"RETRYCOUNT", "2"}, {"LASTID", "8"}, {"MKSTREAM"}, {"ENTRIESREAD", "5"},
		{"ACKED"}, {"DELREF"},
	}...)
}
