package command

import (
	_ "embed"
	"fmt"
	"io"
	"strings"
	"text/template"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/spec"
)

//go:embed commands.md.tmpl
var commandsTemplate string

// WriteDocs writes docs/commands.md: the prose is in commands.md.tmpl, the tables come
// from the rows.
func WriteDocs(w io.Writer, masterName string) error {
	type line struct{ Name, Arguments, Summary, Since, Runs string }
	type chapter struct {
		Title string
		Rows  []line
	}
	byGroup := map[spec.Group][]line{}
	for _, r := range NewTable().All {
		if r.Runs() {
			byGroup[r.Group] = append(byGroup[r.Group], line{r.title(), cell(r.arguments()), cell(r.Summary), r.since(), r.runs()})
		}
	}
	var chapters []chapter
	for _, c := range spec.Chapters {
		chapters = append(chapters, chapter{c.Title, byGroup[c.Group]})
	}
	t, err := template.New("commands.md").Parse(commandsTemplate)
	if err != nil {
		return err
	}
	return t.Execute(w, map[string]any{
		"Redis": NewestRedis, "Master": masterName, "Chapters": chapters,
		"Million": cost.Limit / 1_000_000,
		"Element": cost.Element, "Push": cost.Push, "Lookup": cost.Lookup, "Insert": cost.Insert, "Rank": cost.Rank,
	})
}

// title returns the name as clients send it.
func (r *Row) title() string {
	if r.Flags&spec.ClassicOnly != 0 {
		return strings.ToUpper(r.FullName())
	}
	return strings.ReplaceAll(r.Name, "|", " ")
}

// arguments says what follows the name, or how much of it, where that is all that
// the row tells.
func (r *Row) arguments() string {
	switch n := r.Arity; {
	case r.Usage != "":
		return "`" + r.Usage + "`"
	case r.Flags&spec.ClassicOnly == 0 || n == 1:
		return "none"
	case n > 0:
		return fmt.Sprint(n - 1)
	case n == -1:
		return "0 or more"
	default:
		return fmt.Sprintf("%d or more", -n-1)
	}
}

// since returns the version of Redis that brought the command, if any did.
func (r *Row) since() string {
	if r.Flags&(spec.Alias|spec.ClassicOnly) != 0 {
		return "–"
	}
	return r.Since
}

// runs says where the command runs, and what else its flags tell users.
func (r *Row) runs() string {
	words := []string{"local"}
	switch {
	case r.Flags&spec.Write != 0:
		words[0] = "write"
	case r.Flags&spec.Read != 0:
		words[0] = "read"
	}
	for _, f := range []struct {
		flag spec.Flag
		word string
	}{{spec.Blocking, "blocking"}, {spec.Admin, "admin"}, {spec.Alias, "not in Redis"}} {
		if r.Flags&f.flag != 0 {
			words = append(words, f.word)
		}
	}
	return strings.Join(words, ", ")
}

// cell makes text safe within a table.
func cell(text string) string { return strings.ReplaceAll(text, "|", "\\|") }
