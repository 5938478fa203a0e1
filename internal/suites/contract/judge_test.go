package contract

import (
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/provider"
)

// round is what a plan and its apply did.
type round struct {
	*protocol.Saved
	// changed is what differs in PVE, except the unrelated change.
	changed []difference
	// next is the plan after it, or nil if the round was refused.
	next *protocol.Saved
	// final is the new state. seenBefore and seenAfter are the object as an import reads it, which
	// includes what is not configured; they are nil if it cannot be imported.
	final, seenBefore, seenAfter settings
	// before and planned are the plan's two sides.
	before, planned settings
}

// refusal returns the errors of the plan or the apply, or "".
func (r *round) refusal() string {
	if failed := r.Planning.Errors(); len(failed) != 0 {
		return "the plan refuses: " + failed.String()
	}
	if failed := r.Applying.Errors(); len(failed) != 0 {
		return "the apply refuses: " + failed.String()
	}
	return ""
}

// settings are the values of a state that can be configured, by path. An object is [present].
type settings map[string]setting

type setting struct {
	value  any
	schema *tfprotov6.SchemaAttribute
}

const present = "{…}"

func settingsOf(schema []*tfprotov6.SchemaAttribute, state o) settings {
	if state == nil {
		return nil
	}
	s := settings{}
	s.addObject(schema, "", state)
	return s
}

func (s settings) addObject(schema []*tfprotov6.SchemaAttribute, at string, object o) {
	for _, each := range schema {
		path, value := join(at, each.Name), object[each.Name]
		if value == nil || !each.Optional && !each.Required {
			continue
		}
		if each.NestedType == nil || each.NestedType.Nesting == tfprotov6.SchemaObjectNestingModeSet || value == protocol.Unknown {
			s[path] = setting{value, each}
			continue
		}
		objects := map[string]any{path: value}
		if each.NestedType.Nesting != tfprotov6.SchemaObjectNestingModeSingle {
			objects = parts(path, value)
		}
		for path, object := range objects {
			if object, isObject := object.(o); isObject {
				s[path] = setting{present, each}
				s.addObject(each.NestedType.Attributes, path, object)
			} else if objects[path] != nil {
				s[path] = setting{protocol.Unknown, each}
			}
		}
	}
}

// parts returns the entries of a map or the elements of a list by path.
func parts(at string, of any) map[string]any {
	found := map[string]any{}
	entries, _ := of.(o)
	for key, each := range entries {
		found[at+"["+strconv.Quote(key)+"]"] = each
	}
	elements, _ := of.([]any)
	for i, each := range elements {
		found[at+"["+strconv.Itoa(i)+"]"] = each
	}
	return found
}

// differing returns the sorted paths at which two states differ.
func differing(a, b settings) []string {
	both := settings{}
	maps.Copy(both, a)
	maps.Copy(both, b)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(both)), func(path string) bool { return reflect.DeepEqual(a[path].value, b[path].value) })
}

// within reports whether a path is another one or lies below it.
func within(path, parent string) bool {
	rest, has := strings.CutPrefix(path, parent)
	return has && (rest == "" || rest[0] == '.' || rest[0] == '[')
}

// judge returns how a round of an attribute broke the contract.
func (r *round) judge(a *attribute, c change) (faults []string) {
	if a.decoy {
		return r.judgeDecoy(a)
	}
	if refusal := r.refusal(); refusal != "" {
		if !r.mayRefuse(a, c) {
			faults = append(faults, refusal)
		}
		if len(r.changed) != 0 {
			faults = append(faults, fmt.Sprint("a refusal has changed PVE: ", r.changed))
		}
		return faults
	}
	faults = slices.Concat(r.judgeNextPlan(), r.judgeNextRefresh(), r.judgeGuests())
	switch {
	case c.from == noResource:

	case c.how == ignored || c.how == drifted:
		faults = append(faults, r.judgeIgnored(a)...)
	case r.Verb == protocol.Replace:
		switch {
		case c.how != unknown || !c.keepsValue():
		case !r.isReplacedIfUnknown(a):
			faults = append(faults, "an unknown value forces replacement, although it turns out unchanged")
		case !r.warnsOf(a):
			faults = append(faults, "an unknown value forces replacement, and no warning names it")
		}
	case c.how == unknown && !c.keepsValue() && r.warnsOf(a) && r.mayReplaceItself():
		if r.isReplacedIfUnknown(a) {
			faults = append(faults, "an update replaces it, so its dependents cannot go first")
		}
	case c.keepsValue() || r.Verb == protocol.NoOp:
		if len(r.changed) != 0 {
			faults = append(faults, fmt.Sprint("the value is the same, but PVE has changed: ", r.changed))
		}
	default:
		faults = append(append(faults, r.judgeUnshown(a)...), r.judgeRemovals()...)
	}
	return faults
}

// mayRefuse reports whether a refusal is right for any attribute.
func (r *round) mayRefuse(a *attribute, c change) bool {
	if a.role == element && (c.to == null || c.to == withNull) {
		return r.Verb == protocol.Refused || c.how == unknown && r.Applying.Errors()[0].Attribute != nil
	}
	// What has data is not replaced on a guess, and the CLI does not let an update become a replacement.
	becameReplacement := r.Applying.Contains(protocol.BecameReplacement) || r.Applying.Contains(protocol.UnplannedReplacement)
	return c.how == unknown && !c.keepsValue() && becameReplacement && !r.mayReplaceItself()
}

// isReplacedIfUnknown reports whether the resource declares that an unknown value of the attribute plans a replacement.
func (r *round) isReplacedIfUnknown(a *attribute) bool {
	if within(a.key, "firewall.scope") {
		return r.before["scope.security_group"].value != nil || r.before["scope.vnet"].value != nil
	}
	return slices.ContainsFunc(provider.ObjectKinds(), func(k *objects.Kind) bool { return k.Name == a.subject.kind && k.IsReplacedIfUnknown })
}

// mayReplaceItself reports whether the plan has warned that its update may destroy the object and create it again.
func (r *round) mayReplaceItself() bool {
	return r.Planning.Contains("this update destroys the resource")
}

func (r *round) warnsOf(a *attribute) bool {
	root := strings.Split(a.key, ".")[1]
	return slices.ContainsFunc(r.Planning.Warnings(), func(each *tfprotov6.Diagnostic) bool {
		return strings.Contains(each.Detail, root) && strings.Contains(each.Summary+each.Detail, "known")
	})
}

func (r *round) judgeDecoy(a *attribute) (faults []string) {
	if name := a.key[strings.LastIndex(a.key, ".")+1:]; !r.Planning.Contains(name) {
		faults = append(faults, "the plan accepts it in silence")
	}
	if len(r.changed) != 0 {
		faults = append(faults, fmt.Sprint("it has changed PVE: ", r.changed))
	}
	return faults
}

func (r *round) judgeNextPlan() []string {
	if r.next.Verb == protocol.NoOp {
		return nil
	}
	if r.next.Verb == protocol.Replace && r.Planning.Contains("the next plan replaces") {
		return []string{"the next plan replaces, as the plan warned"}
	}
	return []string{fmt.Sprintf("the next plan is not empty: %s %v %s", r.next.Verb, protocol.Differences(r.next.Before, r.next.After), r.next.Planning.Errors())}
}

// reportedByGuests matches the attributes that examples/ci/drift-report.sh ignores.
var reportedByGuests = regexp.MustCompile(`^(addresses|addresses_stale|ipv[46]_address)\b`)

// judgeNextRefresh finds what a refresh-only plan would report as drift, although nobody has changed anything.
func (r *round) judgeNextRefresh() []string {
	if changed := slices.DeleteFunc(slices.Clone(r.next.Refreshed), reportedByGuests.MatchString); len(changed) != 0 {
		return []string{fmt.Sprint("the next refresh changes ", changed)}
	}
	return nil
}

func (r *round) judgeIgnored(a *attribute) (faults []string) {
	shown := slices.DeleteFunc(differing(r.before, r.planned), func(path string) bool {
		return within(a.unrelated().path, path) || within(path, a.unrelated().path)
	})
	if r.Verb != protocol.Update && r.Verb != protocol.NoOp || len(shown) != 0 {
		faults = append(faults, fmt.Sprintf("the plan is not just the unrelated change: %s %v", r.Verb, shown))
	}
	if len(r.changed) != 0 {
		faults = append(faults, fmt.Sprint("the plan did not show: ", r.changed))
	}
	return faults
}

// listIndex matches the end of a changed fact's path if that is an element of a list.
var listIndex = regexp.MustCompile(`/\d+$`)

// countKeys counts the changed facts, the elements of one list as one.
func countKeys(changed []difference) int {
	keys := map[string]bool{}
	for _, fact := range changed {
		keys[listIndex.ReplaceAllString(fact.key, "")] = true
	}
	return len(keys)
}

// judgeUnshown checks that an update changed only what its plan showed.
func (r *round) judgeUnshown(a *attribute) (faults []string) {
	shown := differing(r.before, r.planned)
	if r.seenBefore == nil || r.seenAfter == nil {
		if allowed := a.subject.factsPerSetting * len(shown); allowed != 0 && countKeys(r.changed) > allowed {
			faults = append(faults, fmt.Sprintf("the plan showed %v, but more has changed: %v", shown, r.changed))
		}
		return faults
	}
	seen := differing(r.seenBefore, r.seenAfter)
	// What explains a change below it: an unknown value, or an object that came or went with a
	// change inside it.
	explaining := slices.DeleteFunc(slices.Clone(shown), func(path string) bool { return r.planned[path].value != protocol.Unknown })
	for _, path := range seen {
		isObject := r.seenBefore[path].value == present || r.seenAfter[path].value == present
		if isObject && slices.ContainsFunc(shown, func(each string) bool { return within(each, path) }) {
			explaining = append(explaining, path)
		}
	}
	for _, path := range seen {
		if result, isNamed := r.reverted(path); isNamed && r.planned[path].value == nil {
			faults = append(faults, r.judgeReverted(path, result)...)
			continue
		}
		if !slices.Contains(shown, path) && !slices.ContainsFunc(explaining, func(each string) bool { return within(path, each) }) {
			faults = append(faults, fmt.Sprintf("the plan did not show %s: %v -> %v", path, r.seenBefore[path].value, r.seenAfter[path].value))
		}
	}
	return faults
}

// reverted returns what a guest's plan has named as the result of a removed setting or entry.
func (r *round) reverted(path string) (result string, isNamed bool) {
	all, _ := r.next.Before["reverted"].(o)
	result, isNamed = all[strings.NewReplacer(`["`, ".", `"]`, "").Replace(path)].(string)
	return result, isNamed
}

// judgeReverted checks that PVE has the result that the plan has named.
func (r *round) judgeReverted(path, result string) []string {
	seen, words := r.seenAfter[path].value, func(text string) []string {
		return slices.Sorted(strings.FieldsFuncSeq(text, func(r rune) bool { return strings.ContainsRune(`[]", `, r) }))
	}
	isOmittedDefault := seen == nil && r.before[path].schema != nil && isDefault(r.before[path].schema, result)
	if seen == present || isOmittedDefault || slices.Equal(words(plain(seen)), words(result)) {
		return nil
	}
	return []string{fmt.Sprintf("the plan showed that %s returns to %s, but it is %v", path, result, seen)}
}

// judgeRemovals checks that PVE no longer has what the state has lost. The next plan cannot tell,
// since it no longer manages those values.
func (r *round) judgeRemovals() (faults []string) {
	if r.Diagnostics().Contains("as removed that stay as they are") {
		return nil
	}
	var stayed []string
	for _, path := range differing(r.before, r.final) {
		was, seen := r.before[path], r.seenAfter[path]
		if result, isNamed := r.reverted(path); isNamed && r.final[path].value == nil {
			faults = append(faults, r.judgeReverted(path, result)...)
			continue
		}
		if device, name, _ := strings.Cut(path, "]."); name == "storage" || name == "mac_address" {
			if _, stays := r.reverted(device + "]"); stays {
				continue // The state only reported it.
			}
		}
		isSingleObject := was.value == present && !strings.HasSuffix(path, "]")
		if r.final[path].value == nil && !isSingleObject && reflect.DeepEqual(was.value, seen.value) && !isDefault(was.schema, was.value) {
			stayed = append(stayed, path)
		}
	}
	if len(stayed) != 0 {
		faults = append(faults, fmt.Sprint("the plan showed a removal that has not happened: ", stayed))
	}
	return faults
}

var (
	announcesStop = regexp.MustCompile(`(?i)restart|reinstall|(is|be) stopped|shuts? .*down`)
	announcesLoss = regexp.MustCompile(`(?i)reinstall|destroy|delete`)
)

// judgeGuests checks that no guest stopped and no data was lost unless the plan said so, and that
// other guests are as they were.
func (r *round) judgeGuests() (faults []string) {
	gone := r.Verb == protocol.Replace || r.Verb == protocol.Delete
	warnings := r.Planning.Warnings().String()
	mayStop, mayLose := gone || announcesStop.MatchString(warnings), gone || announcesLoss.MatchString(warnings)
	for _, path := range differing(r.before, r.planned) {
		mayStop = mayStop || path == "power" || path == "ha.state"
		mayLose = mayLose || strings.HasSuffix(path, "on_removal") && r.before[path].value == "destroy" && r.planned[path].value == nil
	}
	for _, each := range r.changed {
		switch {
		case strings.HasSuffix(each.key, "/process") && each.before != "" && each.before != plain(nil) && !mayStop:
			faults = append(faults, "a guest was stopped, and the plan did not say so: "+each.String())
		case strings.HasPrefix(each.key, "data/") && each.after == "" && !mayLose:
			faults = append(faults, fmt.Sprint("a volume's data is lost, and the plan did not say so: ", r.changed))
		case isBystander(each.key):
			faults = append(faults, "another guest has changed: "+each.String())
		}
	}
	return faults
}
