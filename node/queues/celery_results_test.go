package queues

import "testing"

func TestFailureWithNaN(t *testing.T) {
	e := element{text: `{"status": "FAILURE", "name": "f", "args": [NaN, "\"NaN", -Infinity], "kwargs": {}}`}
	if j, err := celeryOutcome(nil, e); err != nil || string(j.Data) != `{"args":["NaN","\"NaN","-Infinity"],"kwargs":{}}` {
		t.Errorf("%+v, %v", j, err)
	}
}
