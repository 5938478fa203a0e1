package firewall_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const (
	ofNode      = "/nodes/pve3/firewall"
	isAmbiguous = "The order of the firewall's rules is ambiguous"
	isDoubtful  = "Cannot tell whether a firewall rule was edited"
)

// ruleOf returns the TCP rule of a text such as "DROP 22 10.0.0.0/8", whose source is optional.
func ruleOf(text string) object {
	fields := append(strings.Fields(text), "")
	rule := port(fields[1], object{"action": fields[0]})
	if fields[2] != "" {
		rule["source"] = fields[2]
	}
	return rule
}

func nodeWith(rules ...string) object {
	list := []any{}
	for _, text := range rules {
		list = append(list, ruleOf(text))
	}
	return shares(object{"node": "pve3"}, object{"rules": list})
}

// operator edits the rules of a node by hand.
type operator struct {
	t   *testing.T
	lab *protocol.Lab
}

// add puts a rule at a position.
func (o operator) add(position int, text string) {
	rule := ruleOf(text)
	params := byhand.Params{"type": "in", "action": rule["action"], "proto": "tcp", "dport": rule["destination_port"], "enable": 1}
	if source, has := rule["source"]; has {
		params["source"] = source
	}
	byHand(o.t, o.lab.Hand, http.MethodPost, ofNode+"/rules", params)
	if position > 0 {
		o.edit(0, byhand.Params{"moveto": position + 1})
	}
}

func (o operator) edit(position int, params byhand.Params) {
	byHand(o.t, o.lab.Hand, http.MethodPut, fmt.Sprint(ofNode, "/rules/", position), params)
}

func (o operator) remove(position int) {
	byHand(o.t, o.lab.Hand, http.MethodDelete, fmt.Sprint(ofNode, "/rules/", position), nil)
}

func (o operator) want(rules ...string) {
	o.t.Helper()
	var shown []string
	for _, text := range rules {
		shown = append(shown, "in "+strings.Replace(text, " ", " tcp ", 1))
	}
	wantRules(o.t, o.lab.Hand, ofNode, shown...)
}

func withOperator(t *testing.T, rules ...string) (operator, *protocol.Resource) {
	t.Helper()
	lab := newLab(t)
	return operator{t, lab}, applied(t, lab, nodeWith(rules...))
}

// settle runs a configuration quietly, and expects an empty plan after it.
func settle(t *testing.T, wall *protocol.Resource, config object) {
	t.Helper()
	if said := wall.Run(t, protocol.Step{Config: config}).Diagnostics().Without(withoutEffect); len(said) > 0 {
		t.Fatal(said)
	}
	wall.WantSettled(t, protocol.Step{Config: config})
}

func TestOwnRulesAreManagedAroundOthers(t *testing.T) {
	t.Parallel()
	const block, ssh, web = "DROP 25", "ACCEPT 22 10.4.0.0/24", "ACCEPT 443"
	const added, ban = "ACCEPT 8080", "DROP 1:9000 203.0.113.0/24"
	configured := []string{block, ssh, web}
	for name, test := range map[string]struct {
		byHand func(operator)
		// edited is the next configuration, if that differs.
		edited, want, left []string
	}{
		"nothing else": {byHand: func(o operator) { o.add(0, added) }, want: []string{added, block, ssh, web}, left: []string{added}},
		"disabled": {
			byHand: func(o operator) { o.edit(0, byhand.Params{"enable": 0}); o.add(0, added) },
			want:   []string{added, block, ssh, web}, left: []string{added},
		},
		"opened beside an added rule": {
			byHand: func(o operator) { o.edit(1, byhand.Params{"source": "0.0.0.0/0"}); o.add(1, "ACCEPT 80 10.4.0.0/24") },
			want:   []string{block, "ACCEPT 80 10.4.0.0/24", ssh, web}, left: []string{"ACCEPT 80 10.4.0.0/24"},
		},
		"another port": {
			byHand: func(o operator) { o.edit(2, byhand.Params{"dport": "80"}); o.add(0, ban) },
			want:   []string{ban, block, ssh, web}, left: []string{ban},
		},
		"deleted while a rule was added": {
			byHand: func(o operator) { o.remove(1); o.add(0, added) },
			want:   []string{added, block, ssh, web}, left: []string{added},
		},
		"the first one opened wide": {
			byHand: func(o operator) { o.edit(0, byhand.Params{"dport": "1:1000"}); o.add(0, added) },
			want:   []string{added, block, ssh, web}, left: []string{added},
		},
		"reordered": {
			byHand: func(o operator) { o.edit(2, byhand.Params{"moveto": 0}); o.add(0, ban) },
			want:   []string{ban, block, ssh, web}, left: []string{ban},
		},
		"copied": {byHand: func(o operator) { o.add(0, web) }, want: []string{web, block, ssh, web}, left: []string{web}},
		"added at both ends": {
			byHand: func(o operator) { o.add(3, "DROP 70:90"); o.add(0, ban) }, edited: []string{"ACCEPT 81", block, ssh, web, "ACCEPT 80"},
			want: []string{ban, "ACCEPT 81", block, ssh, web, "ACCEPT 80", "DROP 70:90"}, left: []string{ban, "DROP 70:90"},
		},
		"added beside a rule for other traffic": {
			byHand: func(o operator) { o.add(1, added) }, edited: []string{block, "DROP 26", ssh},
			want: []string{block, "DROP 26", added, ssh}, left: []string{added},
		},
		"changed in place": {
			byHand: func(o operator) { o.add(1, ban) }, edited: []string{block, "ACCEPT 22", web},
			want: []string{block, ban, "ACCEPT 22", web}, left: []string{ban},
		},
		"emptied": {byHand: func(o operator) { o.add(1, ban) }, edited: []string{}, want: []string{ban}, left: []string{ban}},
		"adopted": {byHand: func(o operator) { o.add(0, added) }, edited: []string{added, ssh}, want: []string{added, ssh}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o, wall := withOperator(t, configured...)
			test.byHand(o)
			wall.Refresh(t) // The plan's own refresh starts from what this one has recorded.
			if test.edited == nil {
				test.edited = configured
			}
			settle(t, wall, nodeWith(test.edited...))
			o.want(test.want...)
			settle(t, wall, nil)
			o.want(test.left...)
		})
	}
}

func TestKnownRuleOfOthersIsNeverAnEdit(t *testing.T) {
	t.Parallel()
	o, wall := withOperator(t, "ACCEPT 9633")
	o.add(0, "ACCEPT 22")
	wantEmpty(t, o.lab, wall, nodeWith("ACCEPT 9633"))
	o.remove(1)
	settle(t, wall, nodeWith("ACCEPT 9633"))
	o.want("ACCEPT 22", "ACCEPT 9633")
}

func TestAmbiguousOrderFailsOnlyAWrite(t *testing.T) {
	t.Parallel()
	const first, ban, last = "ACCEPT 80", "DROP 1:9000 203.0.113.0/24", "ACCEPT 443"
	for name, edited := range map[string][]string{"new": {first, "ACCEPT 81", last}, "moved": {last, first}} {
		for way, follow := range map[string]func(operator) (object, []string){
			"configure it": func(operator) (object, []string) {
				all := slices.Insert(slices.Clone(edited), 1, ban)
				return nodeWith(all...), all
			},
			"move it": func(o operator) (object, []string) {
				o.edit(1, byhand.Params{"moveto": 0})
				return nodeWith(edited...), append([]string{ban}, edited...)
			},
		} {
			t.Run(name+"/"+way, func(t *testing.T) {
				t.Parallel()
				o, wall := withOperator(t, first, last)
				o.add(1, ban)
				settle(t, wall, nodeWith(first, last).With(t, "options", object{"tcp_flags": true}))
				wantRefused(t, o.lab, wall, nodeWith(edited...), isAmbiguous, "203.0.113.0/24")
				config, want := follow(o)
				settle(t, wall, config)
				o.want(want...)
			})
		}
	}
}

func TestDoubtfulEdit(t *testing.T) {
	t.Parallel()
	const ssh, opened, added = "ACCEPT 22 10.4.0.0/24", "ACCEPT 22 0.0.0.0/0", "ACCEPT 22 10.5.0.0/24"
	for way, follow := range map[string]func(operator, *protocol.Resource){
		"undo the edit": func(o operator, wall *protocol.Resource) {
			o.edit(1, byhand.Params{"source": "10.4.0.0/24"})
			wantEmpty(o.t, o.lab, wall, nodeWith(ssh))
		},
		"delete the added rule": func(o operator, wall *protocol.Resource) {
			o.remove(0)
			settle(o.t, wall, nodeWith(ssh))
			o.want(ssh)
		},
		"configure both": func(o operator, wall *protocol.Resource) {
			settle(o.t, wall, nodeWith(added, opened, ssh))
			o.want(added, opened, ssh)
		},
		"give the rule up": func(o operator, wall *protocol.Resource) { wantEmpty(o.t, o.lab, wall, nodeWith()) },
		"exclusive": func(o operator, wall *protocol.Resource) {
			config := nodeWith(ssh).With(o.t, "ownership", "exclusive")
			wall.Apply(o.t, config).Warnings().WantContains(o.t, deletesAnyway, "10.5.0.0/24")
			wantEmpty(o.t, o.lab, wall, config)
			o.want(ssh)
		},
		"destroy": func(o operator, wall *protocol.Resource) {
			wall.Apply(o.t, nil).Warnings().Single(o.t, "stay in effect", "0.0.0.0/0")
			o.want(added, opened)
		},
	} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			o, wall := withOperator(t, ssh)
			o.edit(0, byhand.Params{"source": "0.0.0.0/0"})
			o.add(0, added)
			for range 2 {
				wall.Refresh(t)
				wantRefused(t, o.lab, wall, nodeWith(ssh), isDoubtful, "0.0.0.0/0", "10.5.0.0/24")
			}
			follow(o, wall)
		})
	}
}

func TestDestroySparesWhatIsNotAsApplied(t *testing.T) {
	t.Parallel()
	o, wall := withOperator(t, "ACCEPT 9633", "ACCEPT 80", "DROP 25")
	o.remove(0)
	o.add(0, "ACCEPT 22,8006")
	o.edit(2, byhand.Params{"source": "10.0.0.0/8"})
	wall.Refresh(t)
	wall.Run(t, protocol.Step{}).Diagnostics().Single(t, "stay in effect", "22,8006", "10.0.0.0/8")
	o.want("ACCEPT 22,8006", "DROP 25 10.0.0.0/8")
}

func TestOnlyRuleOpenedWideIsDrift(t *testing.T) {
	t.Parallel()
	const ssh = "ACCEPT 22 10.0.9.0/24"
	o, wall := withOperator(t, ssh)
	o.edit(0, byhand.Params{"dport": "1:65535", "delete": "source"})
	settle(t, wall, nodeWith(ssh))
	o.want(ssh)
}

func TestRuleOnTopInThePlaceOfADeletedOne(t *testing.T) {
	t.Parallel()
	const ssh, vendor = "ACCEPT 22 10.0.9.0/24", "ACCEPT 22 192.168.50.0/24"
	for way, follow := range map[string]func(operator, *protocol.Resource){
		"create the missing rule": func(o operator, wall *protocol.Resource) {
			o.add(0, ssh)
			wantEmpty(o.t, o.lab, wall, nodeWith(ssh))
			settle(o.t, wall, nil)
			o.want(vendor)
		},
		"delete it": func(o operator, wall *protocol.Resource) {
			o.remove(0)
			settle(o.t, wall, nodeWith(ssh))
			o.want(ssh)
		},
		"configure it": func(o operator, wall *protocol.Resource) {
			settle(o.t, wall, nodeWith(vendor, ssh))
			o.want(vendor, ssh)
		},
		"destroy": func(o operator, wall *protocol.Resource) {
			wall.Apply(o.t, nil).Warnings().Single(o.t, "stay in effect", "192.168.50.0/24")
			o.want(vendor)
		},
	} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			o, wall := withOperator(t, ssh)
			o.remove(0)
			o.add(0, vendor)
			wall.Refresh(t)
			wantRefused(t, o.lab, wall, nodeWith(ssh), isDoubtful, "192.168.50.0/24")
			wantRefused(t, o.lab, wall, nodeWith("ACCEPT 22 10.0.8.0/24"), isDoubtful)
			follow(o, wall)
		})
	}
}

func TestDeletedRulesReturnToTheirKnownPlaces(t *testing.T) {
	t.Parallel()
	const ssh, ban = "ACCEPT 22 10.0.9.0/24", "DROP 22 10.0.9.66"
	o, wall := withOperator(t, ssh)
	o.add(0, ban)
	wall.Refresh(t)
	o.remove(1)
	wall.Refresh(t)
	settle(t, wall, nodeWith(ssh))
	o.want(ban, ssh)
}

func TestCreationGoesAroundOtherRules(t *testing.T) {
	t.Parallel()
	const ssh, ban = "ACCEPT 22 10.0.9.0/24", "DROP 22 10.7.7.7"
	o, wall := withOperator(t, ssh)
	o.add(0, ban)
	settle(t, wall, nil)
	o.lab.Restart(t)
	wantRefused(t, o.lab, wall, nodeWith("ACCEPT 22"), isAmbiguous, `ownership = "tagged"`)
	settle(t, wall, nodeWith(ssh))
	o.want(ssh, ban)
	settle(t, wall, nil)
	o.want(ban)
}

func TestChangesAfterThePlanOfASharedList(t *testing.T) {
	t.Parallel()
	o, wall := withOperator(t, "ACCEPT 22 10.4.0.0/24")
	saved := wall.Save(t, protocol.Step{Config: nodeWith("ACCEPT 22 10.4.0.0/24", "ACCEPT 80")})
	o.add(0, "DROP 25")
	if said := saved.Apply(t).Without(withoutEffect); len(said) > 0 {
		t.Fatal(said)
	}
	o.want("DROP 25", "ACCEPT 22 10.4.0.0/24", "ACCEPT 80")

	saved = wall.Save(t, protocol.Step{Config: nodeWith("ACCEPT 22 10.4.0.0/24")})
	o.edit(1, byhand.Params{"source": "0.0.0.0/0"})
	saved.Apply(t).Errors().Single(t, "changed since the plan", "0.0.0.0/0")
	settle(t, wall, nodeWith("ACCEPT 22 10.4.0.0/24"))
	o.want("DROP 25", "ACCEPT 22 10.4.0.0/24")
}

func TestLostResponsesLeaveNoCopyInASharedList(t *testing.T) {
	t.Parallel()
	for _, method := range []string{http.MethodPost, http.MethodPut, http.MethodDelete} {
		o, wall := withOperator(t, "ACCEPT 80", "DROP 70:90", "ACCEPT 443")
		o.add(0, "DROP 25")
		wall.Refresh(t)
		o.lab.InjectFault(t, pvelab.Fault{Method: method, Path: ofNode + "/rules.*", Drop: pvelab.DropAfter})
		settle(t, wall, nodeWith("ACCEPT 443", "DROP 70:90", "ACCEPT 81", "ACCEPT 82"))
		o.want("DROP 25", "ACCEPT 443", "DROP 70:90", "ACCEPT 81", "ACCEPT 82")
	}
}

func TestReplacementKeepsThePlacesOfOtherRules(t *testing.T) {
	t.Parallel()
	config := nodeWith("ACCEPT 80", "ACCEPT 443")
	for mark, step := range map[string]protocol.Step{
		"":                   {Config: config, Replace: true},
		"# [terraform:mine]": {Config: config.With(t, "ownership", "tagged").With(t, "tag", "mine")},
	} {
		o, wall := withOperator(t, "ACCEPT 80", "ACCEPT 443")
		o.add(1, "DROP 443 10.2.0.0/16")
		o.add(0, "DROP 80 10.1.0.0/16")
		if saved := wall.Run(t, step); saved.Verb != protocol.Replace || len(saved.Diagnostics().Errors()) > 0 {
			t.Fatalf("%s: %s", saved.Verb, saved.Diagnostics())
		}
		o.want("DROP 80 10.1.0.0/16", strings.TrimSpace("ACCEPT 80 "+mark), "DROP 443 10.2.0.0/16", strings.TrimSpace("ACCEPT 443 "+mark))
		wantEmpty(t, o.lab, wall, step.Config)
	}
}

func TestOnlyAWrittenExclusiveDeletesOtherRules(t *testing.T) {
	t.Parallel()
	exclusive := nodeWith("ACCEPT 80").With(t, "ownership", "exclusive")
	o, wall := withOperator(t, "ACCEPT 80")
	wall.Run(t, protocol.Step{Config: exclusive})
	o.add(0, "DROP 25")
	settle(t, wall, exclusive)
	o.want("ACCEPT 80")
	o.add(0, "DROP 25")
	settle(t, wall, nil)
	o.want()

	settle(t, wall, exclusive)
	o.add(0, "DROP 25")
	settle(t, wall, nodeWith("ACCEPT 80"))
	settle(t, wall, nil)
	o.want("DROP 25")
}

func TestLockoutCheckFollowsOtherRules(t *testing.T) {
	t.Parallel()
	o, wall := withOperator(t, "ACCEPT 22,8006", "ACCEPT 80")
	o.add(2, "DROP 1:9000")
	wall.Refresh(t)
	wantRefused(t, o.lab, wall, nodeWith("ACCEPT 80"), "would lock the provider out")

	config := ofCluster(object{"rules": []any{port("22,8006", nil)}})
	wall = applied(t, o.lab, config)
	byHand(t, o.lab.Hand, http.MethodPost, clusterFirewall+"/rules", byhand.Params{"type": "in", "action": "DROP", "enable": 1})
	enabled := config.With(t, "options", object{"enabled": true})
	wantRefused(t, o.lab, wall, enabled, "would lock the provider out") // The state does not know the rule yet.
	wall.Refresh(t)
	wantRefused(t, o.lab, wall, enabled, "would lock the provider out")
}

func TestDestroySparesWhatWasOnlyImported(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	theirs := ofCluster(object{"ip_sets": object{"admins": []any{"10.0.0.1"}}, "aliases": object{"lan": "10.0.0.0/8"}, "rules": []any{port("22", nil)}})
	witness := applied(t, lab, theirs)
	wall, _ := lab.Import(t, "proxmox_firewall", "cluster", nil)
	settle(t, wall, ofCluster(object{"options": object{"ebtables": false}}))
	wall.Run(t, protocol.Step{}).Diagnostics().Single(t, "Imported firewall settings stay in effect", "rules, ip_sets, aliases")
	wantOptions(t, lab.Hand, clusterFirewall, map[string]string{})
	wantEmpty(t, lab, witness, theirs)
}
