package str

import (
	"github.com/trivetdb/trivet/fsm/internal/commands/rewrite"
	"github.com/trivetdb/trivet/fsm/internal/exec"
)

// Commands has the handlers of this family.
var Commands = exec.Family{
	"GET":         {Run: get},
	"SET":         {Run: set, Rewrite: rewrite.Values},
	"SETNX":       {Run: setNX},
	"SETEX":       {Run: setEX, Rewrite: rewrite.Values},
	"PSETEX":      {Run: setEX, Rewrite: rewrite.Values},
	"GETSET":      {Run: getSet},
	"GETDEL":      {Run: getDel},
	"GETEX":       {Run: getEX, Rewrite: rewrite.Deadline},
	"MGET":        {Run: mget},
	"MSET":        {Run: mset},
	"MSETNX":      {Run: msetNX},
	"MSETEX":      {Run: msetEX, Rewrite: rewrite.Values},
	"APPEND":      {Run: appendString},
	"STRLEN":      {Run: strlen},
	"GETRANGE":    {Run: getRange},
	"SUBSTR":      {Run: getRange},
	"LCS":         {Run: lcs},
	"SETRANGE":    {Run: setRange},
	"INCR":        {Run: incr},
	"INCRBY":      {Run: incrBy},
	"INCRBYFLOAT": {Run: incrByFloat, Rewrite: rewrite.Values},
	"DECR":        {Run: decr},
	"DECRBY":      {Run: decrBy},
	"DIGEST":      {Run: digest},
	"DELEX":       {Run: delEX, Rewrite: rewrite.Values},
	"DELIFEQ":     {Run: delIfEq, Rewrite: rewrite.Values},
	"SETBIT":      {Run: setBit},
	"GETBIT":      {Run: getBit},
	"BITCOUNT":    {Run: bitCount},
	"BITPOS":      {Run: bitPos},
	"BITOP":       {Run: bitOp, Rewrite: rewrite.ValuesWith("BITOP", "DIFF", "DIFF1", "ANDOR", "ONE")},
	"BITFIELD":    {Run: bitField},
	"BITFIELD_RO": {Run: bitFieldRO},
	"PFADD":       {Run: pfAdd},
	"PFCOUNT":     {Run: pfCount},
	"PFMERGE":     {Run: pfMerge},
	"INCREX":      {Run: increx, Rewrite: rewrite.Values},
}
