package image

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/clustercheck"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// The file of an appliance is called NAME_VERSION_ARCHITECTURE.tar.zst, like a Debian package. The attribute appliance
// is either that, or only NAME.

const applianceListAdvice = "Run `pveam update` on the node to refresh the list, and `pveam available` to show it."

func applianceName(file string) string {
	name, _, _ := strings.Cut(file, "_")
	return name
}

// wantsNewestAppliance reports whether appliance is known to have no version.
func (m model) wantsNewestAppliance() bool {
	name := m.Appliance.ValueString()
	return name != "" && name == applianceName(name) && !extensions["vztmpl"].form.MatchString(name)
}

// applianceFile returns the file for an appliance without a version: the existing one, or else the newest for the node.
func (d *draft) applianceFile(ctx context.Context, r *Resource) types.String {
	name := d.config.Appliance.ValueString()
	switch {
	case applianceName(d.state.FileName.ValueString()) == name:
		return d.state.FileName
	case !d.config.Content.IsUnknown() && d.config.Content.ValueString() != "vztmpl":
		return d.config.Appliance // The check of the name rejects it.
	case !r.Ready(), d.plan.Node.ValueString() == "", d.plan.Storage.IsUnknown():
		return types.StringUnknown()
	}
	client, node := r.Data.Client.Planned(), r.nodeToUse(ctx, d.plan)
	if !clustercheck.CheckNode(ctx, client, node, path.Root("node"), d.diags) {
		return types.StringUnknown()
	}
	offered, ok := d.appliances(ctx, client, node)
	if !ok {
		return types.StringUnknown()
	}
	architecture := proxmox.X86
	if client.View.IsARMNode(ctx, d.plan.Node.ValueString()) {
		architecture = proxmox.ARM
	}
	fitting := slices.DeleteFunc(slices.Clone(offered), func(file string) bool {
		return applianceName(file) != name || cmp.Or(proxmox.ArchitectureOfFile(file), architecture) != architecture
	})
	if len(fitting) == 0 {
		d.rejectAppliance(node, offered)
		return types.StringUnknown()
	}
	return types.StringValue(slices.MaxFunc(fitting, compareVersions))
}

// compareVersions orders the files of one appliance by the numbers in their versions, and then by their revisions.
func compareVersions(a, b string) int {
	versionA, revisionA := versionOf(a)
	versionB, revisionB := versionOf(b)
	return cmp.Or(slices.Compare(versionA, versionB), slices.Compare(revisionA, revisionB))
}

func versionOf(file string) (version, revision []int) {
	_, rest, _ := strings.Cut(file, "_")
	text, _, _ := strings.Cut(rest, "_")
	before, after, _ := strings.Cut(text, "-")
	return numbersIn(before), numbersIn(after)
}

func numbersIn(text string) (numbers []int) {
	for digits := range strings.FieldsFuncSeq(text, func(r rune) bool { return !unicode.IsDigit(r) }) {
		number, _ := strconv.Atoi(digits) // One that is too large becomes the largest.
		numbers = append(numbers, number)
	}
	return numbers
}

func (d *draft) appliances(ctx context.Context, client *proxmox.Client, node string) (offered []string, ok bool) {
	offered, err := client.View.Appliances(ctx, node)
	explain.AddAttributeError(d.diags, path.Root("appliance"), "list the appliances", err)
	return offered, err == nil
}

// checkAppliance rejects a new file that is not in PVE's appliance list.
func (d *draft) checkAppliance(ctx context.Context, client *proxmox.Client) {
	if offered, ok := d.appliances(ctx, client, d.through); ok && !slices.Contains(offered, d.plan.FileName.ValueString()) {
		d.rejectAppliance(d.through, offered)
	}
}

// rejectAppliance reports that a node's list lacks the configured appliance, and names what is closest.
func (d *draft) rejectAppliance(node string, offered []string) {
	configured := d.config.Appliance.ValueString()
	name := applianceName(configured)
	system, _, _ := strings.Cut(name, "-")
	var versions, similar []string
	for _, file := range offered {
		if applianceName(file) == name {
			versions = append(versions, file)
		} else if strings.HasPrefix(file, system+"-") && strings.Contains(file, "turnkey") == strings.Contains(name, "turnkey") {
			similar = append(similar, applianceName(file))
		}
	}
	var found string
	switch {
	case len(versions) > 0 && d.config.wantsNewestAppliance():
		found = fmt.Sprintf("The list has only %s, for another architecture than the node's. ", strings.Join(versions, ", "))
	case len(versions) > 0:
		found = fmt.Sprintf("The list has %s, because a new version replaces the older one there. With appliance = %q, a new image gets the newest. ", strings.Join(versions, ", "), name)
	case len(similar) > 0:
		found = fmt.Sprintf("The list has %s. ", objects.JoinNames(slices.Compact(similar)))
	}
	d.diags.AddAttributeError(path.Root("appliance"), "The appliance list of node "+node+" has no "+configured, found+applianceListAdvice)
}

// isDelisted reports whether an appliance's file is known to have left the list, so that PVE has no checksum for it.
func (m model) isDelisted(ctx context.Context, client *proxmox.Client) bool {
	if m.Appliance.IsNull() {
		return false
	}
	offered, err := client.View.Appliances(ctx, m.Node.ValueString())
	return err == nil && !slices.Contains(offered, m.FileName.ValueString())
}
