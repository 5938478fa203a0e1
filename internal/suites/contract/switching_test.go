package contract

import (
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/convert/mapping"
	"terraform-provider-proxmox/internal/provider"
)

// TestConverterKnowsWhatReplaces changes each attribute of a guest that the converter writes, and
// compares the plan with what the mapping table says of the other providers' arguments.
func TestConverterKnowsWhatReplaces(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	claims := claims{}
	for _, old := range mapping.Providers {
		for _, typ := range old.Types {
			if typ.Role == mapping.Guest {
				claims.collect(typ.Rows, old.Name+" "+typ.From, strings.TrimPrefix(typ.To, "proxmox_"))
			}
		}
	}
	_, attributes := generate(t)
	for key, arguments := range claims {
		t.Run(key, func(t *testing.T) {
			t.Parallel()
			i := slices.IndexFunc(attributes, func(a *attribute) bool { return a.key == key && !a.subject.again })
			if i < 0 {
				t.Fatalf("the contract has no such attribute for %v", arguments)
			}
			a := attributes[i]
			from, to := a.at(t, 0), a.at(t, 1)
			if len(a.values) == 1 {
				from = a.subject.config
			}
			w := stand{drive: overProtocol, server: protocol.New(t, provider.New("test")())}.newWorld(t, a.subject, a.prepare...)
			if failed := w.run(t, protocol.Step{Config: from}).Diagnostics().Errors(); len(failed) > 0 {
				t.Fatal(failed)
			}
			plan := w.planAgain(t, protocol.Step{Config: to})
			if plan.Verb == protocol.Refused && !plan.Planning.Contains("cannot be changed after the device is created") {
				t.Fatal(plan.Planning)
			}
			for argument, replaces := range arguments {
				if replaces != (plan.Verb == protocol.Replace) {
					t.Errorf("a change is planned as %s: correct the edit of %s in the mapping table", plan.Verb, argument)
				}
			}
		})
	}
}

// claims has, by an attribute's key, the old arguments that become it, and whether they say that a
// change replaces the guest here.
type claims map[string]map[string]bool

func (c claims) collect(rows []mapping.Row, there, here string) {
	for _, row := range rows {
		key := here
		for name := range strings.SplitSeq(row.To, ".") {
			if name != "" && !strings.ContainsAny(name, "#@") {
				key += "." + name
			}
		}
		c.collect(row.Rows, there+"."+row.From, key)
		if row.Shape != mapping.Argument || row.From == "" || row.To == "" {
			continue
		}
		if c[key] == nil {
			c[key] = map[string]bool{}
		}
		c[key][there+"."+row.From] = row.Edit != mapping.Keeps && row.Edit != mapping.ReplacedThere
	}
}
