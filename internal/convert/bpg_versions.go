package convert

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

const lockFile = ".terraform.lock.hcl"

// release is a version as one number, with three digits each for its minor and its patch.
type release int

const (
	minorStep release = 1000
	majorStep         = minorStep * minorStep
)

// The releases of bpg/proxmox that changed what a guest gets.
const (
	bpgClearsSnippets     = 117 * minorStep
	bpgKeepsHookScript    = 121 * minorStep
	bpgLeavesCoresUnset   = 122 * minorStep
	bpgAppliesReplicate   = 122 * minorStep
	bpgUpdatesMountPoints = 122 * minorStep
	bpgSwapsMountedVolume = 123 * minorStep
	bpgGrowsMountPoints   = 125 * minorStep
)

// releaseOf parses a version such as 0.124.0 or 0.124.
func releaseOf(version string) release {
	var total release
	step := majorStep
	for part := range strings.SplitSeq(version, ".") {
		number, _ := strconv.Atoi(part)
		total += release(number) * step
		step /= minorStep
	}
	return total
}

// releaseRange has the oldest and the newest release that a configuration may use.
type releaseRange struct{ oldest, newest release }

func (r releaseRange) isBefore(other release) bool { return r.newest < other }

func (r releaseRange) mayBeBefore(other release) bool { return r.oldest < other }

var (
	versionCondition = regexp.MustCompile(`([=!<>~]*)\s*v?(\d+(?:\.\d+){0,2})[\w.+-]*`)
	lockedBPG        = regexp.MustCompile(`(?im)^\s*provider\s+"[^"]*/bpg/proxmox"\s*\{[^}]*?\bversion\s*=\s*"([\w.+-]+)"`)
)

// rangeOf returns the releases that a version constraint allows.
func rangeOf(constraint string) releaseRange {
	allowed := releaseRange{newest: math.MaxInt}
	for _, condition := range versionCondition.FindAllStringSubmatch(constraint, -1) {
		operator, named := condition[1], releaseOf(condition[2])
		switch operator {
		case "", "=":
			return releaseRange{named, named}
		case ">", ">=":
			allowed.oldest = max(allowed.oldest, named)
		case "<":
			allowed.newest = min(allowed.newest, named-1)
		case "<=":
			allowed.newest = min(allowed.newest, named)
		case "~>":
			step := majorStep
			if hasPatch := strings.Count(condition[2], ".") == 2; hasPatch {
				step = minorStep
			}
			firstExcluded := named - named%step + step
			allowed.oldest = max(allowed.oldest, named)
			allowed.newest = min(allowed.newest, firstExcluded-1)
		}
	}
	return allowed
}

// lockedVersion returns the version of bpg/proxmox in the lock file, or "".
func (c *config) lockedVersion() string {
	if match := lockedBPG.FindStringSubmatch(c.lock); match != nil {
		return match[1]
	}
	return ""
}

// bpgReleases returns the locked release of bpg/proxmox, or else those that all modules allow.
func (c *config) bpgReleases() releaseRange {
	if locked := c.lockedVersion(); locked != "" {
		return rangeOf(locked)
	}
	var constraints []string
	for _, m := range c.modules {
		constraints = append(constraints, m.providers.textOf(mapping.BPG))
	}
	return rangeOf(strings.Join(constraints, ","))
}

// reportNewerBPG reports a locked release that the tables do not describe.
func (r *run) reportNewerBPG() {
	locked, root := r.lockedVersion(), r.modules[0]
	isNewer := releaseOf(locked) > releaseOf(mapping.KnownBPGVersion)
	if !isNewer || root.providers.hasOurs {
		return
	}
	message := "bpg/proxmox " + locked + " is newer than " + mapping.KnownBPGVersion + ", the last release that this converter knows. " +
		"It may have other defaults: read its upgrade guide, and check that the plan changes no setting of a guest"
	r.findings = append(r.findings, Finding{File: lockFile, Line: 1, Level: Differs, Message: message})
}

// UsesBPGBefore implements [mapping.Source].
func (t translation) UsesBPGBefore(version string) bool {
	return t.run.bpg.isBefore(releaseOf(version))
}

// usesEarlyRows reports whether [mapping.Row.Early] applies.
func (t translation) usesEarlyRows() bool {
	if t.owner.provider == mapping.BPG {
		return t.defaultsToOneCore()
	}
	return t.isEarly()
}

// defaultsToOneCore reports whether bpg is known to have given one core to each instance of a container that omits cores.
// An imported container may have no limit, which the state also shows as one core.
func (t translation) defaultsToOneCore() bool {
	return t.run.bpg.isBefore(bpgLeavesCoresUnset) && !slices.ContainsFunc(t.owner.stored(), isImportedContainer)
}

// isImportedContainer reports whether bpg's state of a container lacks what it was created from.
func isImportedContainer(stored stateObject) bool {
	systems := stored.blocks("operating_system")
	return len(stored.blocks("clone")) == 0 && len(systems) == 1 && systems[0].get("template_file_id") == ""
}

// compareBPGReleases handles what depends on the release of bpg that has managed a guest.
func (t translation) compareBPGReleases(tree *node) {
	switch t.owner.typ.From {
	case "proxmox_virtual_environment_vm":
		inheritsHookScript := t.cloned != expr.False && t.mayLack(tree, []string{"hook_script"})
		if inheritsHookScript && t.run.bpg.mayBeBefore(bpgKeepsHookScript) {
			t.report.add(t.at, Differs, "a new clone keeps its template's hook script, which bpg/proxmox removed before 0.121")
		}
	case "container":
		t.reportCores()
		t.keepReplication()
		if t.isEditable(tree, "mount_points") {
			t.compareMountPointEdits()
		}
	}
}

// compareMountPointEdits reports the edits of mount points for which bpg replaced a container, or which only bpg applies.
func (t translation) compareMountPointEdits() {
	t.noLongerReplaces("a mount point's storage or host path")
	if t.run.bpg.mayBeBefore(bpgGrowsMountPoints) {
		t.noLongerReplaces("mount_point.size")
	} else {
		t.noLongerReplaces("a mount point to a smaller size")
	}
	if t.run.bpg.isBefore(bpgUpdatesMountPoints) {
		t.noLongerReplaces("the number of mount_point blocks")
	}
	if !t.run.bpg.isBefore(bpgSwapsMountedVolume) {
		t.report.add(t.at, Differs, "a plan now fails if a mount point gets the id of another volume: mount that volume in a new slot")
	}
}

// isSeenAs reports whether the configuration has a value for an argument of a block, which may be dynamic.
func (t translation) isSeenAs(block, argument string, value cty.Value) bool {
	return slices.ContainsFunc(t.body.items, func(each *item) bool {
		if each.name != block || each.content == nil || each.content.arguments[argument] == nil {
			return false
		}
		inner := t.frame
		if each.over != nil {
			inner = inner.loop(frame{pair: each.iterator, collection: each.over})
		}
		return inner.facts().Chance(each.content.arguments[argument].value, value) == expr.Seen
	})
}

// reportCores reports that a new container may get other cores than with bpg.
func (t translation) reportCores() {
	if t.cloned != expr.False && t.isSeenAs("cpu", "cores", cty.Zero) {
		t.report.add(t.at, Differs, "cpu.cores: with 0, a new clone now keeps the cores of its template: remove that limit from the template")
	}
	omitsCores := nthBlock(t.body, "cpu", 0).content.arguments["cores"] == nil || t.isSeenAs("cpu", "cores", expr.Nothing)
	alwaysInherited := t.cloned == expr.True && t.has("cpu") == expr.False
	defaultIsUnknown := t.run.bpg.mayBeBefore(bpgLeavesCoresUnset) && !t.defaultsToOneCore()
	if omitsCores && !alwaysInherited && defaultIsUnknown {
		t.report.add(t.at, Differs, "cpu.cores: without it, a new container uses all cores of its node, or a clone those of its template, "+
			"and an existing container keeps its own. Before 0.122, bpg/proxmox gave a new container one core: set cpu.cores = 1 for that")
	}
}

// keepReplication keeps the switch from ending the replication of a root volume. Older releases stored
// replicate = false in the state of a new container, but did not send it.
func (t translation) keepReplication() {
	const attribute = "root_volume.replicate"
	mayBeUnapplied := t.run.bpg.mayBeBefore(bpgAppliesReplicate) && t.isSeenAs("disk", "replicate", cty.False)
	if !mayBeUnapplied || t.ignored.covers(attribute) {
		return
	}
	t.ignored.add(attribute, "Existing root volumes keep their replication.")
	t.report.add(t.at, Differs, "disk.replicate: before 0.122, bpg/proxmox ignored false when it created a container. New containers now get it. "+
		"To change the existing ones too, remove "+attribute+" from ignore_changes")
}
