package firewall

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// definitions are the sets, aliases, groups and options that the cluster's rules depend on,
// whichever resource configures them. An entry with a zero value marks something that does not
// exist.
type definitions struct {
	sets map[string]members
	// aliases is keyed by lowercase name.
	aliases map[string]string
	groups  map[string][]proxmox.FirewallRule
	// options is keyed by PVE's option name.
	options map[string]string
}

func newDefinitions() definitions {
	return definitions{sets: map[string]members{}, aliases: map[string]string{}, groups: map[string][]proxmox.FirewallRule{}, options: map[string]string{}}
}

// put copies the entries of other into d.
func (d definitions) put(other definitions) {
	maps.Copy(d.sets, other.sets)
	maps.Copy(d.aliases, other.aliases)
	maps.Copy(d.groups, other.groups)
	maps.Copy(d.options, other.options)
}

// defined returns the resource's planned changes to the cluster's definitions.
func (c *check) defined() definitions {
	d, was := newDefinitions(), c.state.ruleset()
	if c.scope.Kind == proxmox.FirewallGroup {
		if c.want.managed && c.planned.marker() == "" {
			d.groups[c.scope.Group] = c.resultingRules()
		}
		return d
	}
	for name := range was.sets {
		d.sets[name] = nil
	}
	for name := range was.aliases {
		d.aliases[strings.ToLower(name)] = ""
	}
	for key := range was.options {
		d.options[key] = ""
	}
	maps.Copy(d.sets, c.want.sets)
	maps.Copy(d.options, c.want.options)
	for name, cidr := range c.want.aliases {
		d.aliases[strings.ToLower(name)] = cidr
	}
	return d
}

// plannedDefinitions collects the definitions of the resources planned so far in this run. The CLI
// plans a resource after its dependencies.
type plannedDefinitions struct {
	mu  sync.Mutex
	all []definitions
	// undecided is set once a resource is planned whose result is not known until apply.
	undecided bool
}

func (p *plannedDefinitions) add(d definitions, undecided bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.all, p.undecided = append(p.all, d), p.undecided || undecided
}

// merged returns all definitions, merged into new maps.
func (p *plannedDefinitions) merged() (d definitions, undecided bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	d = newDefinitions()
	for _, each := range p.all {
		d.put(each)
	}
	return d, p.undecided
}

// fill reads from PVE the missing definitions that the given lists of cluster rules need.
func (d definitions) fill(ctx context.Context, client *proxmox.Client, lists ...[]proxmox.FirewallRule) error {
	cluster := proxmox.FirewallScope{Kind: proxmox.FirewallCluster}
	rules := slices.Concat(lists...)
	if err := d.fillGroups(ctx, client, rules); err != nil {
		return err
	}
	for _, group := range d.groups {
		rules = append(rules, group...)
	}
	ends := []string{"+" + managementSet}
	for _, rule := range rules {
		ends = append(ends, rule.Source, rule.Destination)
	}
	for _, end := range ends {
		name, isSet := strings.CutPrefix(referenceOf(end), "+")
		if _, known := d.sets[name]; known || !isSet || strings.Contains(name, "/") {
			continue
		}
		list, _, err := client.Firewall.Members(ctx, cluster, name)
		if d.sets[name] = nil; apierrors.IsNotFound(err) {
			continue
		} else if err != nil {
			return err
		}
		d.sets[name] = members{}
		for _, member := range list {
			d.sets[name][normalizeNetwork(member.CIDR)] = bool(member.NoMatch)
		}
	}
	aliases, _, err := client.Firewall.Aliases(ctx, cluster)
	for _, alias := range aliases {
		if _, known := d.aliases[strings.ToLower(alias.Name)]; !known {
			d.aliases[strings.ToLower(alias.Name)] = alias.CIDR
		}
	}
	return err
}

func (d definitions) fillGroups(ctx context.Context, client *proxmox.Client, rules []proxmox.FirewallRule) error {
	var exist map[string]string
	for _, rule := range rules {
		name := strings.ToLower(rule.Action)
		if _, known := d.groups[name]; known || rule.Type != directionGroup {
			continue
		}
		var err error
		if exist == nil {
			if exist, err = client.Firewall.Groups(ctx); err != nil {
				return err
			}
		}
		if _, exists := exist[name]; !exists {
			continue
		}
		list, err := readNormalizedRules(ctx, client, proxmox.FirewallScope{Kind: proxmox.FirewallGroup, Group: name})
		if apierrors.IsNotFound(err) {
			continue
		}
		if err != nil {
			return err
		}
		d.groups[name] = list.Rules
	}
	return nil
}

// fillOptions reads the missing options from PVE.
func (d definitions) fillOptions(ctx context.Context, client *proxmox.Client) error {
	options, err := proxmox.ReadFresh(ctx, client, "firewall options", func(ctx context.Context) (proxmox.FirewallOptions, error) {
		return client.Firewall.Options(ctx, proxmox.FirewallScope{Kind: proxmox.FirewallCluster})
	})
	for key, value := range options.Values {
		if _, known := d.options[key]; !known {
			d.options[key] = value
		}
	}
	return err
}

// expand replaces each rule that refers to a known security group with the group's rules.
func (d definitions) expand(rules []proxmox.FirewallRule) []proxmox.FirewallRule {
	var all []proxmox.FirewallRule
	for _, rule := range rules {
		group, known := d.groups[strings.ToLower(rule.Action)]
		if rule.Type != directionGroup || !rule.Enabled || !known {
			all = append(all, rule)
			continue
		}
		for _, member := range group {
			member.Interface = rule.Interface
			all = append(all, member)
		}
	}
	return all
}
