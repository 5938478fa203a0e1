package runfacts

import (
	"bytes"
	"encoding/json"
	"maps"
	"sync"

	"terraform-provider-proxmox/internal/runfacts/notes"
)

// Object is a cluster or node object as a plan leaves it.
type Object struct {
	ID string `json:"id"`
	// Values has those keys of Proxmox VE that other plans need, and no secret. It must not be modified.
	Values map[string]string `json:"values,omitempty"`
	// IsOwn is set if this process has planned it. Otherwise another provider block has, or an earlier phase of
	// the command, and the change may come after the resource that asks, or never.
	IsOwn bool `json:"-"`
}

// objectList has the planned objects of one of PVE's lists.
type objectList struct {
	mu   sync.Mutex
	byID map[string]Object
	// decoded is how many bytes of each note are in byID.
	decoded map[string]int
}

var objectLists Map[string, *objectList]

func (s *Store) objectList(list string) *objectList {
	l, exists := objectLists.Get(s, list)
	if !exists {
		l, _ = objectLists.Claim(s, list, &objectList{byID: map[string]Object{}, decoded: map[string]int{}})
	}
	return l
}

// PlanObject records what the run makes of an object in a list.
func (s *Store) PlanObject(list, id string, values map[string]string) {
	l := s.objectList(list)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.byID[id] = Object{ID: id, Values: values, IsOwn: true}
	line, _ := json.Marshal(l.byID[id]) // It has only strings.
	s.shared().peers.tell(list, append(line, '\n'))
}

// Objects returns the objects of a list that the command has planned so far, by ID.
func (s *Store) Objects(list string) map[string]Object {
	l, others := s.objectList(list), s.shared().peers
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, fact := range others.factsOf(list) {
		l.decode(fact, others.notes.Content(notes.Planned, fact))
	}
	return maps.Clone(l.byID)
}

// decode adds the new lines of a note. The last one may still be incomplete.
func (l *objectList) decode(fact string, content []byte) {
	end := bytes.LastIndexByte(content, '\n') + 1
	for line := range bytes.Lines(content[min(l.decoded[fact], end):end]) {
		var object Object
		if json.Unmarshal(line, &object) == nil && !l.byID[object.ID].IsOwn {
			l.byID[object.ID] = object
		}
	}
	l.decoded[fact] = end
}
