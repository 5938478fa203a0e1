package repeats

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/runfacts/notes"
	"terraform-provider-proxmox/internal/server/rawvalue"
)

// event is something that a process has done with a configuration or a state.
type event struct {
	topic string
	about rawvalue.Value
}

// log has the events of one command. A line of its note has an event's digest, and the attributes that the digest
// omits because they were unknown. So the event is still recognized once they are known.
type log struct {
	store   notes.Store
	command string
	// digests and omitted are those of the lines that the note had when this process started.
	digests map[string]bool
	omitted map[string][]string
}

func openLog(store notes.Store, command string) *log {
	l := &log{store: store, command: command, digests: map[string]bool{}, omitted: map[string][]string{}}
	for line := range strings.Lines(string(store.Content(notes.Shown, command))) {
		digest, names, _ := strings.Cut(line, " ")
		l.digests[digest], l.omitted[names] = true, strings.Fields(names)
	}
	return l
}

func digestOf(topic string, attributes []rawvalue.Member, omitted []string) string {
	sum := sha256.New()
	fmt.Fprintf(sum, "%q", topic)
	for _, each := range attributes {
		if !each.Value.IsNull() && !slices.Contains(omitted, each.Key) {
			fmt.Fprintf(sum, " %s %s", each.Key, []byte(each.Value))
		}
	}
	return fmt.Sprintf("%x", sum.Sum(nil))
}

// has reports whether an earlier process has logged an event.
func (l *log) has(e event) bool {
	attributes := e.about.Members()
	for _, omitted := range l.omitted {
		if l.digests[digestOf(e.topic, attributes, omitted)] {
			return true
		}
	}
	return false
}

// add logs events for later processes.
func (l *log) add(events ...event) {
	var lines []byte
	for _, e := range events {
		var unknown []string
		attributes := e.about.Members()
		for _, each := range attributes {
			if !each.Value.IsNull() && each.Value.HasUnknown() {
				unknown = append(unknown, each.Key)
			}
		}
		lines = fmt.Appendln(lines, digestOf(e.topic, attributes, unknown), strings.Join(unknown, " "))
	}
	if len(lines) > 0 {
		_ = l.store.Append(notes.Shown, l.command, lines) // Without it, a later process warns again.
	}
}
