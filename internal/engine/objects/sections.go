package objects

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// Section is an API path with some of the settings of an object that always exists.
type Section struct {
	// Path is read with GET and changed with Method, which defaults to PUT.
	Path   proxmox.ObjectPath
	Method string
	// Keys lists the PVE keys at this path; nil means all keys.
	Keys []string
	// Presets are the values of a new PVE installation, by key. Nobody has chosen them, so overwriting them needs no
	// warning.
	Presets map[string]string
	// NeedsAudit is set if PVE omits values, instead of failing, for a token without Sys.Audit on /.
	NeedsAudit bool
}

func (s *Section) has(key string) bool { return s.Keys == nil || slices.Contains(s.Keys, key) }

// digest returns the map key under which readSections stores the digest that PVE returned for this section.
func (s *Section) digest() string { return "digest of " + string(s.Path) }

// readSections reads the sections that contain the given keys.
func (k *Kind) readSections(ctx context.Context, client *proxmox.Client, names map[string]string, keys []string, refresh bool) (found proxmox.Object, there bool, err error) {
	found = maps.Clone(names)
	for i := range k.Sections {
		section := &k.Sections[i]
		if !slices.ContainsFunc(keys, section.has) {
			continue
		}
		response, err := Read(ctx, client, section.Path, names, nil, refresh)
		if err != nil || len(response) != 1 {
			return nil, false, err
		}
		for key, value := range k.decode(response[0]) {
			if section.has(key) {
				found[key] = value
			}
		}
		found[section.digest()] = response[0]["digest"]
	}
	return found, true, nil
}

// keysOf returns PVE's keys of the attributes that are set in a document.
func (k *Kind) keysOf(d settings.Document) []string { return keysOf(&k.Settings, d.Object()) }

func keysOf(g *settings.Group, object attr.Value) []string {
	var keys []string
	fields := settings.Fields(object)
	for i := range g.Settings {
		if s := &g.Settings[i]; s.Source == settings.Configured && !settings.IsNull(fields[s.Name]) {
			keys = append(keys, s.Key)
		}
	}
	for _, sub := range g.Groups {
		keys = append(keys, keysOf(sub, fields[sub.Name])...)
	}
	return keys
}

// updateSections sends the changed values to each section. An attribute that was removed from the configuration
// returns to PVE's default. After a lost response, updateSections reads, compares and sends again. It does the same
// after a concurrent change, because another resource may manage the section's other keys. After an error, it
// restores the sections that it has changed.
func (a applier) updateSections(ctx context.Context, e edit) error {
	a.forgetPlan(a.client.Facts, e.plan)
	written := overwrites{}
	for lost := 0; ; {
		err := a.updateSectionsOnce(ctx, e, written)
		e.found = nil
		if apierrors.IsLostResponse(err) {
			lost++
		} else if !apierrors.IsDigestMismatch(err) {
			return a.restoreSections(ctx, a.names(e.plan), written, err)
		}
		if lost > len(a.Sections) {
			return a.restoreSections(ctx, a.names(e.plan), written, err)
		}
	}
}

func (a applier) updateSectionsOnce(ctx context.Context, e edit, written overwrites) (err error) {
	names, found := a.names(e.plan), e.found
	if found == nil {
		if found, _, err = a.readSections(ctx, a.client, names, append(a.keysOf(e.plan), a.keysOf(e.state)...), false); err != nil {
			return err
		}
	}
	if err := a.checkLateEntries(e, found); err != nil {
		return err
	}
	w, err := a.write(e, found)
	if err != nil {
		return err
	}
	for i := range a.Sections {
		section := &a.Sections[i]
		err := a.writeSection(ctx, section, names, w)
		if err == nil || apierrors.IsLostResponse(err) || ctx.Err() != nil {
			written.add(section, w)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// writeSection sends the part of an update that belongs to one section. It sends nothing if that section is
// unchanged.
func (a applier) writeSection(ctx context.Context, section *Section, names map[string]string, w *settings.Writer) error {
	params := section.params(w.Update(), w.Desired, a.keysWhere(isAlwaysSent))
	if len(params) == 0 {
		return nil
	}
	if digest := w.Actual[section.digest()]; digest != "" {
		params.Set("digest", digest)
	}
	if a.Encode != nil {
		if err := a.Encode(ctx, Request{Client: a.client, Names: names, Params: params, IsUpdate: true}); err != nil {
			return err
		}
	}
	_, err := a.client.Objects.Change(ctx, cmp.Or(section.Method, http.MethodPut), section.Path, names, params)
	return err
}

// params returns the parameters that update the section, or nil if nothing differs. Keys
// that are always sent are set to "" instead of being deleted.
func (s *Section) params(update proxmox.ConfigUpdate, now map[string]string, alwaysSent []string) url.Values {
	params := url.Values{}
	for key, value := range update.Set {
		if s.has(key) {
			params.Set(key, value)
		}
	}
	deleted := slices.DeleteFunc(update.Delete, func(key string) bool { return !s.has(key) })
	if len(params)+len(deleted) == 0 {
		return nil
	}
	for _, key := range alwaysSent {
		if s.has(key) {
			params.Set(key, now[key])
		}
	}
	deleted = slices.DeleteFunc(deleted, func(key string) bool { return slices.Contains(alwaysSent, key) })
	if len(deleted) > 0 {
		params.Set("delete", strings.Join(deleted, ","))
	}
	return params
}
