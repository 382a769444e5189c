package catalog

import (
	"fmt"
	"slices"
	"strings"

	"github.com/agnivade/levenshtein"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/model"
)

func Matching(known []model.Queue, db int, library, name string) (found []model.Queue) {
	for _, q := range known {
		if q.DB == db && (library == "" || q.Library == library) && (q.Name == name || q.Key == name && name != "") {
			found = append(found, q)
		}
	}
	return found
}

func Only(found []model.Queue, name string) (model.Queue, error) {
	if len(found) == 1 {
		return found[0], nil
	}
	var owners []string
	for _, q := range found {
		owners = append(owners, q.Library)
	}
	return model.Queue{}, message.Errorf(message.ErrInvalid, "%s is ambiguous: %s each have a queue of that name; %s", message.Printable(name), strings.Join(owners, " and "), spec.ErrorID("name-library").Text())
}

// Suggest returns "; did you mean ...?" with the queues whose names resemble one, or "".
func Suggest(known []model.Queue, db int, name string) string {
	const most = 3
	best, similar := maxTypos+1, []string(nil)
	for _, q := range known {
		distance := min(nameDistance(name, q.Name), nameDistance(name, q.Key))
		if q.Key == "" || distance > maxTypos || distance > best {
			continue
		}
		if distance < best {
			best, similar = distance, nil
		}
		text := message.Printable(q.Name)
		if q.DB != db {
			text += fmt.Sprint(spec.ErrorID("in-database").Text(), q.DB)
		} else if q.Name == name {
			text += " of " + q.Library
		}
		if len(similar) < most && !slices.Contains(similar, text) {
			similar = append(similar, text)
		}
	}
	if len(similar) == 0 {
		return ""
	}
	return "; did you mean " + strings.Join(similar, " or ") + "?"
}

const maxTypos = 2

// nameDistance counts the typing mistakes in a name. Case and a missing prefix such as "bull:"
// count as none.
func nameDistance(typed, name string) int {
	typed, name = strings.ToLower(typed), strings.ToLower(name)
	distance := min(editDistance(typed, name), editDistance(typed, name[strings.LastIndexByte(name, ':')+1:]))
	if 2*distance > len(typed) { // any two short names are alike
		return maxTypos + 1
	}
	return distance
}

// editDistance is the Levenshtein distance, or more than maxTypos for names that are too long or
// too different in length.
func editDistance(a, b string) int {
	const maxLength = 200
	if len(a) > maxLength || max(len(a)-len(b), len(b)-len(a)) > maxTypos {
		return maxTypos + 1
	}
	return levenshtein.ComputeDistance(a, b)
}
