package predictions

import (
	"fmt"
	"strings"
	"sync"
)

// origin is what a prediction starts with.
type origin int

const (
	fromState origin = iota
	fromRead
	origins
)

func (o origin) String() string { return [...]string{"from the state", "for the checks"}[o] }

// topic is a kind of part. Each has a floor of its own, because the settings outnumber all others.
type topic int

const (
	ofSettings topic = iota
	ofSlots
	ofVolumes
	ofPending
	ofEvents
	topics
)

func (t topic) String() string {
	return [...]string{"settings", "slots", "volumes", "pending keys", "node, power and downtime"}[t]
}

// floors has the least percentage of known parts. The state lacks most settings that are not configured, and the
// devices that its attribute "devices" omits.
var floors = [origins][topics]int{
	fromState: {ofSettings: 30, ofSlots: 45, ofVolumes: 90, ofPending: 75, ofEvents: 85},
	fromRead:  {ofSettings: 70, ofSlots: 75, ofVolumes: 90, ofPending: 85, ofEvents: 80},
}

// Tally counts the parts of the predictions that were judged. The zero value is ready for use.
type Tally struct {
	mu         sync.Mutex
	known, all [origins][topics]int
}

func (y *Tally) add(from origin, of topic, isKnown bool) {
	y.mu.Lock()
	defer y.mu.Unlock()
	if y.all[from][of]++; isKnown {
		y.known[from][of]++
	}
}

// String returns the shares of unknown parts, one a line.
func (y *Tally) String() string {
	y.mu.Lock()
	defer y.mu.Unlock()
	var lines []string
	for from := range origins {
		for of := range topics {
			all := y.all[from][of]
			unknown := 100 * float64(all-y.known[from][of]) / float64(max(all, 1))
			lines = append(lines, fmt.Sprintf("%5.1f%% of %d parts are unknown in the prediction %s: %s", unknown, all, from, of))
		}
	}
	return strings.Join(lines, "\n")
}

// Shortfalls returns a message for each share of known parts that is below its floor.
func (y *Tally) Shortfalls() (all []string) {
	y.mu.Lock()
	defer y.mu.Unlock()
	for from := range origins {
		for of := range topics {
			if known := 100 * y.known[from][of] / max(y.all[from][of], 1); known < floors[from][of] {
				all = append(all, fmt.Sprintf("the prediction %s knows %d%% of its %d parts about %s, want at least %d%%", from, known, y.all[from][of], of, floors[from][of]))
			}
		}
	}
	return all
}
