package firewall

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// read reads the parts of the firewall that the job manages: one call for the rules, one for the
// options, one for each set, and one for all aliases.
func (j *job) read(ctx context.Context) error {
	j.cur = current{
		options: proxmox.FirewallOptions{Values: map[string]string{}},
		sets:    map[string]map[string]proxmox.FirewallMember{}, aliases: map[string]proxmox.FirewallAlias{}, groupExists: true,
	}
	if j.scope.Kind == proxmox.FirewallGroup {
		return j.readGroup(ctx)
	}
	// Each of these fills another field of j.cur.
	parts := []work{j.readRules, j.readOptions, j.readSets, j.readAliases, j.readSetComments}
	_, err := proxmox.ReadAll(parts, func(read work) (struct{}, error) { return struct{}{}, read(ctx) })
	return err
}

func (j *job) readGroup(ctx context.Context) error {
	list := j.client.Firewall.Groups
	if j.refreshing {
		list = j.client.View.SecurityGroups
	}
	groups, err := list(ctx)
	if err != nil {
		return err
	}
	if j.cur.comment, j.cur.groupExists = groups[j.scope.Group]; !j.cur.groupExists {
		return nil
	}
	if err = j.readRules(ctx); j.refreshing && apierrors.IsNotFound(err) { // It was deleted after the shared list was read.
		j.cur.groupExists = false
		return nil
	}
	return err
}

func (j *job) readRules(ctx context.Context) (err error) {
	if j.want.managed || len(j.want.sets)+len(j.was.sets)+len(j.want.aliases)+len(j.was.aliases) > 0 {
		j.cur.rules, err = readNormalizedRules(ctx, j.client, j.scope)
	}
	return err
}

func (j *job) readOptions(ctx context.Context) (err error) {
	j.cur.options, err = j.client.Firewall.Options(ctx, j.scope)
	return err
}

// names returns the sorted union of the keys of both maps.
func names[T any](want, was map[string]T) []string {
	all := slices.AppendSeq(slices.Collect(maps.Keys(want)), maps.Keys(was))
	slices.Sort(all)
	return slices.Compact(all)
}

func (j *job) readSets(ctx context.Context) error {
	sets := names(j.want.sets, j.was.sets)
	found, err := proxmox.ReadAll(sets, func(name string) (map[string]proxmox.FirewallMember, error) {
		list, _, err := j.client.Firewall.Members(ctx, j.scope, name)
		if apierrors.IsNotFound(err) {
			return nil, nil
		}
		return byAddress(list), err
	})
	for i, set := range found {
		if set != nil && err == nil {
			j.cur.sets[sets[i]] = set
		}
	}
	return err
}

// readSet reads a set's members, and returns its digest.
func (j *job) readSet(ctx context.Context, name string) (string, error) {
	list, digest, err := j.client.Firewall.Members(ctx, j.scope, name)
	if err == nil {
		j.cur.sets[name] = byAddress(list)
	}
	return digest, err
}

// byAddress keys the members of a set by their normalized addresses.
func byAddress(list []proxmox.FirewallMember) map[string]proxmox.FirewallMember {
	set := make(map[string]proxmox.FirewallMember, len(list))
	for _, member := range list {
		set[normalizeNetwork(member.CIDR)] = member
	}
	return set
}

func (j *job) readAliases(ctx context.Context) error {
	if len(j.want.aliases)+len(j.was.aliases) == 0 {
		return nil
	}
	_, err := j.aliasDigest(ctx)
	return err
}

// aliasDigest reads the aliases and returns their digest. PVE ignores the case of alias names, so
// they are keyed by the resource's spelling.
func (j *job) aliasDigest(ctx context.Context) (string, error) {
	list, digest, err := j.client.Firewall.Aliases(ctx, j.scope)
	if err != nil {
		return "", err
	}
	own := map[string]string{}
	for _, name := range slices.Concat(names(j.was.aliases, nil), names(j.want.aliases, nil)) {
		own[strings.ToLower(name)] = name
	}
	j.cur.aliases = make(map[string]proxmox.FirewallAlias, len(list))
	for _, alias := range list {
		alias.CIDR = normalizeNetwork(alias.CIDR)
		j.cur.aliases[cmp.Or(own[strings.ToLower(alias.Name)], alias.Name)] = alias
	}
	return digest, nil
}

// ensureGroup creates the security group, or updates its comment.
func (j *job) ensureGroup(ctx context.Context) error {
	if j.scope.Kind != proxmox.FirewallGroup {
		return nil
	}
	if j.cur.groupExists && j.cur.comment == j.commentWanted() {
		return nil
	}
	err := j.change(ctx, func(p proxmox.FirewallPermission) error {
		if j.cur.groupExists {
			return j.client.Firewall.CommentGroup(ctx, p, j.scope, j.want.comment)
		}
		return j.client.Firewall.CreateGroup(ctx, p, j.scope, j.want.comment)
	})
	if err == nil && !j.cur.groupExists {
		j.createdGroup = true
	}
	j.cur.groupExists = err == nil
	return err
}

// commentWanted returns the group's desired comment, which is the current one if the resource never
// managed it.
func (j *job) commentWanted() string {
	if j.want.comment == "" && j.was.comment == "" {
		return j.cur.comment
	}
	return j.want.comment
}

// optionChanges are the options to set and to unset.
type optionChanges struct {
	set   map[string]string
	unset []string
}

func (j *job) optionChanges() optionChanges {
	changes := optionChanges{set: map[string]string{}}
	for key, value := range j.want.options {
		if j.cur.options.Values[key] != value {
			changes.set[key] = value
		}
	}
	for key := range j.was.options {
		_, wanted := j.want.options[key]
		if _, has := j.cur.options.Values[key]; has && !wanted {
			changes.unset = append(changes.unset, key)
		}
	}
	return changes
}

// apply returns the options after the changes.
func (c optionChanges) apply(values map[string]string) map[string]string {
	after := maps.Clone(values)
	maps.Copy(after, c.set)
	for _, key := range c.unset {
		delete(after, key)
	}
	return after
}

// only returns the changes that belong to the given phases.
func (c optionChanges) only(moments ...phase) optionChanges {
	some := optionChanges{set: map[string]string{}}
	for key, value := range c.set {
		if slices.Contains(moments, optionOf(key).phase(value)) {
			some.set[key] = value
		}
	}
	for _, key := range c.unset {
		if slices.Contains(moments, optionOf(key).phase("")) {
			some.unset = append(some.unset, key)
		}
	}
	return some
}

func (c optionChanges) at(m phase) bool { return !c.only(m).empty() }

func (c optionChanges) empty() bool { return len(c.set)+len(c.unset) == 0 }

// setOptions returns the work that changes the options of the given phases in one call.
func (j *job) setOptions(moments ...phase) work {
	return func(ctx context.Context) error {
		due := j.optionChanges().only(moments...)
		if due.empty() {
			return nil
		}
		err := j.change(ctx, func(p proxmox.FirewallPermission) error {
			return j.client.Firewall.SetOptions(ctx, p, j.scope, due.set, due.unset, j.cur.options.Digest)
		})
		if err != nil || len(moments) == len(allPhases) {
			return err
		}
		return j.readOptions(ctx)
	}
}
