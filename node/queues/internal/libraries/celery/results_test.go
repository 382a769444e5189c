package celery

import (
	"testing"

	"github.com/trivetdb/trivet/node/queues/internal/place"
)

func TestFailureWithNaN(t *testing.T) {
	e := place.Element{Text: `{"status": "FAILURE", "name": "f", "args": [NaN, "\"NaN", -Infinity], "kwargs": {}}`}
	if j, err := celeryOutcome(nil, nil, e); err != nil || string(j.Data) != `{"args":["NaN","\"NaN","-Infinity"],"kwargs":{}}` {
		t.Errorf("%+v, %v", j, err)
	}
}
