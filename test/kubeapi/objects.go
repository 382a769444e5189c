package kubeapi

import (
	"encoding/json"
	"net/http"
	"path"
)

// An Object is one of any kind, as JSON decodes it.
type Object = map[string]any

// Put has the server keep objects of all kinds, one of them at a path below that of the
// namespace, such as secrets/trivet.
func (s *Server) Put(at string, o Object) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.objects == nil {
		s.objects = map[string]Object{}
	}
	if o != nil {
		s.objects[at] = o
	}
}

// Get returns a copy of the object at a path, nil for none.
func (s *Server) Get(at string) (o Object) {
	s.mu.Lock()
	defer s.mu.Unlock()
	text, err := json.Marshal(s.objects[at])
	if err == nil {
		err = json.Unmarshal(text, &o)
	}
	if err != nil {
		s.t.Fatal(err)
	}
	return o
}

// serveObject answers a request for an object. The caller holds mu.
func (s *Server) serveObject(r *http.Request, answer func(int, string), reply func(any)) {
	kind, name := path.Base(path.Dir(r.URL.Path)), path.Base(r.URL.Path)
	var body Object
	if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
		s.t.Errorf("%s %s: %v", r.Method, r.URL.Path, err)
	}
	if r.Method == http.MethodPost {
		kind, name = name, body["metadata"].(Object)["name"].(string)
	}
	at := path.Join(kind, name)
	if s.Refuse != nil {
		if why := s.Refuse(r.Method, at); why != "" {
			answer(http.StatusForbidden, why)
			return
		}
	}
	if s.Disturb != nil {
		status := s.Disturb(r.Method, at)
		if status != 0 {
			answer(status, "try again")
			answer, reply = func(int, string) {}, func(any) {}
		}
		if status == http.StatusTooManyRequests {
			return
		}
	}
	old := s.objects[at]
	switch {
	case r.Method == http.MethodPost && old == nil:
		s.objects[at] = body
	case r.Method == http.MethodPost:
		answer(http.StatusConflict, at+" already exists")
		return
	case old == nil:
		answer(http.StatusNotFound, at+" not found")
		return
	case r.Method == http.MethodPatch:
		merge(old, body)
	case r.Method == http.MethodDelete:
		delete(s.objects, at)
	}
	reply(s.objects[at])
}

// merge applies a JSON merge patch.
func merge(o, patch Object) {
	for key, value := range patch {
		inner, ok := value.(Object)
		if value == nil {
			delete(o, key)
		} else if below, is := o[key].(Object); ok && is {
			merge(below, inner)
		} else {
			o[key] = value
		}
	}
}
