package firewall

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"unicode/utf8"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/proxmox"
)

// subject is what a comment is attached to: an alias, a set, or a member of a set.
type subject struct{ alias, set, member string }

// subjectOf parses a key of the comments attribute: "office", "+admins" or "+admins/10.0.9.0/24".
func subjectOf(key string) subject {
	name, isSet := strings.CutPrefix(key, "+")
	if !isSet {
		return subject{alias: key}
	}
	set, member, _ := strings.Cut(name, "/")
	return subject{set: set, member: normalizeNetwork(strings.TrimPrefix(member, "!"))}
}

// contains reports whether the ruleset contains the subject.
func (r ruleset) contains(s subject) bool {
	_, alias := r.aliases[s.alias]
	_, set := r.sets[s.set]
	_, member := r.sets[s.set][s.member]
	wholeSet := set && s.member == ""
	return alias || member || wholeSet
}

// commentOn returns the subject's comment in PVE, or "" if it has none.
func (c current) commentOn(s subject) string {
	switch {
	case s.alias != "":
		return c.aliases[s.alias].Comment
	case s.member != "":
		return c.sets[s.set][s.member].Comment
	}
	return c.setComments[s.set]
}

// allComments returns every non-empty comment, for an import.
func (c current) allComments(ofSets map[string]string) map[string]string {
	all := map[string]string{}
	for name, alias := range c.aliases {
		all[name] = alias.Comment
	}
	for name, set := range c.sets {
		all["+"+name] = ofSets[name]
		for address, member := range set {
			all["+"+name+"/"+address] = member.Comment
		}
	}
	maps.DeleteFunc(all, func(_, comment string) bool { return comment == "" })
	return all
}

// comments validates the comments attribute. Keys that match nothing in the configuration are
// rejected only if known is set, since otherwise more names may appear.
func (v *validation) comments(want ruleset, known bool) {
	if v.model.Comments.IsNull() {
		return
	}
	written, seen := knownTexts(v.model.Comments), map[subject]bool{}
	for _, key := range names(want.comments, nil) {
		at, on := path.Root("comments").AtMapKey(key), subjectOf(key)
		v.storableComment(at, written[key])
		switch wrong := checkComment(written[key]); {
		case wrong != "":
			v.reject(at, wrong)
		case seen[on]:
			v.reject(at, "duplicates another key in a different spelling")
		case known && !want.contains(on):
			v.reject(at, "does not match an alias (\"office\"), an IP set (\"+admins\") or a set member (\"+admins/10.0.9.0/24\") that this resource configures")
		}
		seen[on] = true
	}
}

// storableComment checks that PVE can store the comment unchanged at the end of a line.
func (v *validation) storableComment(at path.Path, comment string) {
	// PVE trims the line before decoding it, and treats this byte as a no-break space.
	if strings.HasSuffix(comment, "\xa0") && comment == strings.TrimSpace(comment) {
		last, _ := utf8.DecodeLastRuneInString(comment)
		v.reject(at, fmt.Sprintf("ends with %q, which PVE corrupts at the end of a line: add another character after it, such as a period", last))
	}
	if normalizeComment(comment) != comment {
		v.diags.AddAttributeWarning(at, `Proxmox VE does not store the firewall comment "0"`,
			fmt.Sprintf("%s is \"0\", which PVE treats as no comment. This causes no diff. To see a comment in PVE, use a different text, such as \"rule 0\".", at))
	}
}

// readSetComments reads the list of sets, the only response that includes their comments.
func (j *job) readSetComments(ctx context.Context) (err error) {
	if len(j.want.comments)+len(j.was.comments) > 0 {
		j.cur.setComments, _, err = j.client.Firewall.Sets(ctx, j.scope)
	}
	return err
}

// commentChanges returns the comments that differ from PVE's. An empty value removes a comment that
// is no longer configured.
func (j *job) commentChanges() map[subject]string {
	wanted := map[subject]string{}
	for key := range j.was.comments {
		wanted[subjectOf(key)] = ""
	}
	for key, comment := range j.want.comments {
		wanted[subjectOf(key)] = comment
	}
	maps.DeleteFunc(wanted, func(on subject, comment string) bool { return !j.want.contains(on) || j.cur.commentOn(on) == comment })
	return wanted
}

// takeComment removes a pending comment and returns it, for the call that creates its subject.
func (j *job) takeComment(on subject) string {
	comment := j.unwritten[on]
	delete(j.unwritten, on)
	return comment
}

// writeComments writes the remaining comments. They do not affect traffic, so they are written
// last.
func (j *job) writeComments(ctx context.Context) error {
	for on, comment := range j.unwritten {
		if err := j.writeComment(ctx, on, comment); err != nil {
			return fmt.Errorf("cannot write the comment %q: %w", comment, err)
		}
	}
	return nil
}

func (j *job) writeComment(ctx context.Context, on subject, comment string) error {
	switch {
	case on.alias != "":
		return nameWriter{j}.editAlias(ctx, on.alias, func(alias *proxmox.FirewallAlias) { alias.Comment = comment })
	case on.member != "":
		return nameWriter{j}.editMember(ctx, on.set, on.member, func(member *proxmox.FirewallMember) { member.Comment = comment })
	}
	digest, err := j.digestOf(len(j.want.sets), func() (string, error) {
		_, digest, err := j.client.Firewall.Sets(ctx, j.scope)
		return digest, err
	})
	if err != nil {
		return err
	}
	return j.change(ctx, func(p proxmox.FirewallPermission) error {
		return j.client.Firewall.CommentSet(ctx, p, j.scope, on.set, comment, digest)
	})
}
