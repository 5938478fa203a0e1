package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	tfjson "github.com/hashicorp/terraform-json"
)

// referral names the resource whose page describes the attributes that another page shares with it.
type referral struct {
	resource string
	// introduction precedes the list of those attributes. Its %s is the link to the resource.
	introduction string
}

const readsAttributes = "It also returns these attributes of %s, whether they are configured or not"

// referrals has the pages that link to descriptions instead of repeating them.
var referrals = map[string]referral{
	"resources/proxmox_template":     {"proxmox_vm", "It also has these attributes of %s. A template never runs, so no change needs a restart"},
	"data-sources/proxmox_vm":        {"proxmox_vm", readsAttributes},
	"data-sources/proxmox_container": {"proxmox_container", readsAttributes},
}

type attributes = map[string]*tfjson.SchemaAttribute

// refer removes from a page's schema what its resource's page describes, and returns the section that
// lists it. That is "" for a page without a referral.
func refer(schemas *tfjson.ProviderSchema, dir, name string) string {
	to, exists := referrals[dir+"/"+name]
	if !exists {
		return ""
	}
	page := "../resources/" + strings.TrimPrefix(to.resource, "proxmox_") + ".md"
	shared := takeShared(blockOf(schemas, dir, name).Attributes, schemas.ResourceSchemas[to.resource].Block.Attributes, page+"#nestedatt")
	link := fmt.Sprintf("[`%s`](%s#schema)", to.resource, page)
	return "\n\n### Shared attributes\n\n" + fmt.Sprintf(to.introduction, link) + ":\n\n" + shared + "."
}

// takeShared deletes the attributes that the originals describe, and lists them. An object that stays
// lists those of its own attributes in its description. The anchors of objects begin with the prefix.
func takeShared(own, originals attributes, prefix string) string {
	var shared []string
	for _, name := range slices.Sorted(maps.Keys(own)) {
		attribute, original, anchor := own[name], originals[name], prefix+"--"+name
		switch {
		case original == nil || attribute.Required || name == "vmid": // A page keeps what names its guest.
		case isDescribedBy(attribute, original):
			shared = append(shared, mention(name, anchor, attribute, original))
			delete(own, name)
		case !areDescribedBy(nestedIn(attribute), nestedIn(original)): // An object must not end up empty.
			if inner := takeShared(nestedIn(attribute), nestedIn(original), anchor); inner != "" {
				attribute.Description += fmt.Sprintf(" It also has [these attributes of the resource](%s): %s.", anchor, inner)
			}
		}
	}
	return strings.Join(shared, ", ")
}

// isDescribedBy reports whether the original's description has all that the attribute's has, and
// whether it may be set or omitted there too.
func isDescribedBy(attribute, original *tfjson.SchemaAttribute) bool {
	if (attribute.Required && !original.Required) || (attribute.Optional && !original.Optional) {
		return false
	}
	for sentence := range strings.SplitSeq(attribute.Description, ". ") {
		if !strings.Contains(original.Description, strings.TrimSuffix(sentence, ".")) {
			return false
		}
	}
	return areDescribedBy(nestedIn(attribute), nestedIn(original))
}

func areDescribedBy(own, originals attributes) bool {
	for name, attribute := range own {
		if originals[name] == nil || !isDescribedBy(attribute, originals[name]) {
			return false
		}
	}
	return true
}

// mention returns an attribute's name. That of an object is a link, and is followed by what it lacks.
func mention(name, anchor string, attribute, original *tfjson.SchemaAttribute) string {
	if attribute.AttributeNestedType == nil {
		return "`" + name + "`"
	}
	link := fmt.Sprintf("[`%s`](%s)", name, anchor)
	if lacking := lackedBy(attribute, original, ""); len(lacking) > 0 {
		return link + " (without " + codes(lacking) + ")"
	}
	return link
}

// lackedBy returns the paths of the nested attributes that only the original has.
func lackedBy(attribute, original *tfjson.SchemaAttribute, prefix string) (paths []string) {
	for _, name := range slices.Sorted(maps.Keys(nestedIn(original))) {
		if inner := nestedIn(attribute)[name]; inner == nil {
			paths = append(paths, prefix+name)
		} else {
			paths = append(paths, lackedBy(inner, nestedIn(original)[name], prefix+name+".")...)
		}
	}
	return paths
}

func nestedIn(attribute *tfjson.SchemaAttribute) attributes {
	if attribute.AttributeNestedType == nil {
		return nil
	}
	return attribute.AttributeNestedType.Attributes
}

// codes returns a list of names in code spans.
func codes(names []string) string { return "`" + strings.Join(names, "`, `") + "`" }
