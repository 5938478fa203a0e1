// Package convert rewrites configurations of bpg/proxmox and Telmate/proxmox for this provider.
// It calls no API.
//
// Files are edited by byte range, so whatever is not converted stays as it is. What cannot be
// converted stays as a comment behind [Marker], or as a resource of the old provider.
package convert

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"

	"terraform-provider-proxmox/internal/keycheck"
)

// Marker starts a comment about something that is left to do by hand.
const Marker = "# pveconvert: "

// Options configures a conversion.
type Options struct {
	// Source is this provider's address, as configurations write it.
	Source string
	// Schema is this provider's schema, against which the result is checked.
	Schema keycheck.Schema
	// State is the output of `terraform state pull`, or nil.
	State []byte
	// OpenTofu selects the blocks that OpenTofu needs. A state or lock file of OpenTofu implies it.
	OpenTofu bool
	// KeepSnippets leaves cloud-init snippets with bpg, instead of turning them into seeds.
	KeepSnippets bool
}

// Finding is one line of the report.
type Finding struct {
	// File is relative to the root module, and Line counts the lines before the conversion.
	File    string
	Line    int
	Level   Level
	Message string
}

// Level is how much a finding matters.
type Level int

// The levels, in rising order.
const (
	// Note needs only a review.
	Note Level = iota
	// Differs says that a later edit, or a new guest, does not do what it did with the old provider.
	Differs
	// Replaces says that a later edit replaces a guest which the old provider kept.
	Replaces
	// ToDo is left to do by hand.
	ToDo
)

// String returns the level's word in the report.
func (l Level) String() string {
	return [...]string{Note: "note", ToDo: "to do", Differs: "differs", Replaces: "replaces"}[l]
}

// ToDoIf returns the level of a finding that is either left to do or a note.
func ToDoIf(isLeft bool) Level {
	if isLeft {
		return ToDo
	}
	return Note
}

// String returns the finding as compilers print theirs.
func (f Finding) String() string {
	return fmt.Sprintf("%s:%d: %s: %s", f.File, f.Line, f.Level, f.Message)
}

// Result is a conversion that has not been written yet.
type Result struct {
	// Findings are sorted by falling level, and then by file and line.
	Findings []Finding
	// Converted counts the resources and data sources that were rewritten.
	Converted int

	changed       []*file
	secrets       map[string]bool
	quotedSecrets *strings.Replacer
}

// run is one pass over a configuration. A pass may decide that a resource stays with its provider,
// or that a guest's addresses are read; both affect other blocks, so the pass is then repeated.
type run struct {
	*config
	findings []Finding
	again    bool
	used     map[useKey]use
	// bpg has the releases of bpg/proxmox that the configuration may use.
	bpg releaseRange
}

// Convert converts the root module in dir and its local modules. It changes no file.
func Convert(dir string, options Options) (*Result, error) {
	c, err := load(dir, options, false)
	if err != nil {
		return nil, err
	}
	if len(c.twins) == 0 {
		return c.convert()
	}
	asTerraform, err := load(dir, options, true)
	if err != nil {
		return nil, err
	}
	result, err := c.convert()
	if err != nil {
		return nil, err
	}
	other, err := asTerraform.convert()
	if err != nil {
		return nil, err
	}
	result.addTwins(c.twins, other)
	return result, nil
}

func (c *config) convert() (*Result, error) {
	for _, m := range c.modules {
		if err := m.classify(); err != nil {
			return nil, err
		}
	}
	c.findHolders()
	c.findDiskImages()
	c.findSnippets()
	c.groupParts()
	r := &run{config: c, again: true, used: map[useKey]use{}, bpg: c.bpgReleases()}
	for r.again {
		r.again, r.findings = false, slices.Clone(c.skipped)
		for _, m := range c.modules {
			m.reset()
		}
		c.settleSeeds()
		for _, m := range c.modules {
			r.convertModule(m)
		}
	}
	for _, m := range c.modules {
		r.handOverShared(m)
		r.reportReaders(m)
		r.reportTests(m)
		r.convertProviders(m)
	}
	r.reportUnseen()
	r.reportNewerBPG()
	return r.result()
}

func (r *run) result() (*Result, error) {
	result := &Result{Findings: withoutRepeats(sorted(r.findings), replacesOnlyOnRequest), secrets: r.secrets()}
	result.quotedSecrets = hidingQuoted(result.secrets)
	for _, m := range r.modules {
		m.finishHandover()
		for _, res := range m.resources {
			if res.converts() {
				result.Converted++
			}
		}
		for _, f := range m.files {
			if len(f.edits) == 0 {
				continue
			}
			f.breakLongLines()
			if _, err := parse(f.name, f.edited()); err != nil {
				return nil, fmt.Errorf("the converted text would not parse, so nothing was changed; please report this: %w", err)
			}
			result.changed = append(result.changed, f)
		}
	}
	return result, nil
}

func sorted(findings []Finding) []Finding {
	slices.SortFunc(findings, func(a, b Finding) int {
		return cmp.Or(int(b.Level-a.Level), strings.Compare(a.File, b.File), a.Line-b.Line, strings.Compare(a.Message, b.Message))
	})
	return slices.Compact(findings)
}

// report collects the findings about one top-level block.
type report struct {
	findings []Finding
	// marks are the comments for what is left to do.
	marks []string
	seen  map[Finding]bool
}

func (p *report) add(at hcl.Range, level Level, message string) bool {
	finding := Finding{File: at.Filename, Line: at.Start.Line, Level: level, Message: strings.NewReplacer("`", "", "\n", " ", "\r", "").Replace(message)}
	if p.seen[finding] {
		return false
	}
	if p.seen == nil {
		p.seen = map[Finding]bool{}
	}
	p.seen[finding] = true
	p.findings = append(p.findings, finding)
	return true
}

func (p *report) note(at hcl.Range, message string) { p.add(at, Note, message) }

// manual reports something to do by hand. The source, if any, is kept in the marked comment.
func (p *report) manual(at hcl.Range, message, source string) {
	if !p.add(at, ToDo, message) {
		return
	}
	var mark strings.Builder
	mark.WriteString(markedComment(p.findings[len(p.findings)-1].Message))
	indent := strings.Repeat(" ", max(at.Start.Column-1, 0))
	for line := range strings.Lines(source) {
		mark.WriteString(strings.TrimRight("#   "+strings.TrimPrefix(line, indent), " \r\n") + "\n")
	}
	p.marks = append(p.marks, mark.String())
}

// problems returns the messages of what is left to do.
func (p *report) problems() []string {
	var all []string
	for _, finding := range p.findings {
		if finding.Level == ToDo {
			all = append(all, finding.Message)
		}
	}
	return all
}
