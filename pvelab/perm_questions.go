package pvelab

import (
	"maps"
	"slices"
	"strings"
	"sync"
)

// Question is a privilege check that the lab made for a client: whether the client has any of
// Privileges on Path. Checks that only filter a list are not recorded.
type Question struct {
	// Agent is the client's User-Agent header.
	Agent string
	Path  string
	// Privileges are alternatives separated by "|". Any one of them is sufficient.
	Privileges string
}

// privilegeChecks records each distinct privilege check.
type privilegeChecks struct {
	mu    sync.Mutex
	asked map[Question]bool
}

func (q *privilegeChecks) note(agent, path string, privs []string) {
	if agent == "" {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.asked == nil {
		q.asked = map[Question]bool{}
	}
	q.asked[Question{Agent: agent, Path: path, Privileges: strings.Join(privs, "|")}] = true
}

// Questions returns the distinct privilege checks made so far, sorted by path.
func (l *Lab) Questions() []Question {
	l.privilegeChecks.mu.Lock()
	defer l.privilegeChecks.mu.Unlock()
	return slices.SortedFunc(maps.Keys(l.privilegeChecks.asked), func(a, b Question) int {
		return strings.Compare(a.Path+" "+a.Privileges+" "+a.Agent, b.Path+" "+b.Privileges+" "+b.Agent)
	})
}
