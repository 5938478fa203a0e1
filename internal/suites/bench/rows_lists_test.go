package main

import (
	"cmp"
	"fmt"
	"net/http"
	"runtime"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
)

// withList completes the row of one resource with a large list. config gets the numbers of the list's elements. The change
// replaces half of them.
func withList(r row, config func(numbers []int) o) row {
	from := func(first, size int) o {
		numbers := make([]int, size)
		for i := range numbers {
			numbers[i] = first + i
		}
		return config(numbers)
	}
	r.size, r.sizedBy, r.crowd = cmp.Or(r.size, 30), entries, 1000
	r.config = func(w *world, _ int) o { return from(0, w.size) }
	r.edit = func(w *world, _ int) o { return from(w.size/2, w.size) }
	return r
}

func listOf[T any](numbers []int, element func(int) T) []any {
	return sequence(len(numbers), func(i int) any { return element(numbers[i]) })
}

func mapOf[T any](numbers []int, key func(int) string, value func(int) T) o {
	all := o{}
	for _, n := range numbers {
		all[key(n)] = value(n)
	}
	return all
}

func formatted(format string) func(int) string {
	return func(n int) string { return fmt.Sprintf(format, n) }
}

func address(n int) string { return fmt.Sprintf("198.18.%d.%d", n/250, n%250+1) }

func clusterFirewall(with o) o {
	return objecttest.With(o{"scope": o{"cluster": true}, "foreign": true}, with)
}

func listRows() []row {
	return []row{
		withList(row{
			// PVE adds and removes one member in a call, and deletes a whole set in one.
			kind: "firewall", variant: "blocklist", size: 100,
			refresh: calls{once: 5}, create: calls{once: 12, each: 1}, change: calls{once: 8, each: 1}, destroy: calls{once: 10, perGuest: 1, perNode: 1},
		}, func(numbers []int) o { return clusterFirewall(o{"ip_sets": o{"scanners": listOf(numbers, address)}}) }),
		withList(row{
			// One request carries the whole list.
			kind: "backup_job", variant: "guests", size: 100,
			refresh: oneList, create: calls{once: 2 + 2*3 + 2}, change: calls{once: 6 + 2}, destroy: calls{once: quorum + 2}, list: &oneList,
			sources: plural("backup_jobs", oneList),
		}, func(numbers []int) o {
			return o{"id": "nightly", "schedule": "02:00", "storage": "local", "retention": o{"keep_last": 3}, "guests": listOf(numbers, func(n int) int { return 1000 + n })}
		}),
	}
}

func addHAGuests(w *world, n int) {
	for i := range n {
		w.post("/nodes/pve1/qemu", fmt.Sprint("vmid=", unmanagedID(i)))
		w.post("/cluster/ha/resources", fmt.Sprint("sid=vm:", unmanagedID(i)), "state=ignored")
	}
}

// otherLists has a list of each further form, and of each resource that has its own code for one.
func otherLists() []row {
	createEach := func(path, format string, others ...string) func(*world) {
		return func(w *world) {
			for i := range 2 * w.size {
				w.post(path, append([]string{fmt.Sprintf(format, i)}, others...)...)
			}
		}
	}
	guests := func(numbers []int) []any { return listOf(numbers, unmanagedID) }
	return []row{
		withList(row{kind: "firewall", variant: "aliases", size: 100}, func(numbers []int) o {
			return clusterFirewall(o{"aliases": mapOf(numbers, formatted("host%d"), address), "comments": mapOf(numbers, formatted("host%d"), formatted("Host %d"))})
		}),
		withList(row{kind: "firewall", variant: "many_sets"}, func(numbers []int) o {
			return clusterFirewall(o{"ip_sets": mapOf(numbers, formatted("set%d"), func(n int) []any { return []any{address(n)} })})
		}),
		withList(row{kind: "firewall", variant: "many_rules"}, func(numbers []int) o {
			return o{"scope": o{"security_group": "many"}, "foreign": true, "rules": firewallRules(len(numbers), 1000+numbers[0])}
		}),
		withList(row{
			kind: "ha_rule", prepare: func(w *world) { addHAGuests(w, 2*w.size) },
			sources: []use{{kind: "ha"}, {kind: "guests"}, {kind: "failover"}},
		}, func(numbers []int) o { return o{"name": "near", "nodes": o{node: 1}, "guests": guests(numbers)} }),
		withList(row{kind: "backup_job", variant: "exclude", size: 100}, func(numbers []int) o {
			return o{
				"id": "nightly", "schedule": "02:00", "storage": "local", "prune": true, "all": true,
				"exclude": guests(numbers), "exclude_paths": listOf(numbers, formatted("/srv/%d")),
			}
		}),
		withList(row{kind: "user", size: 60, prepare: createEach("/access/groups", "groupid=g%d"), sources: []use{{kind: "users"}}}, func(numbers []int) o {
			return o{"user_id": "ann@pve", "groups": listOf(numbers, formatted("g%d"))}
		}),
		withList(row{kind: "node_settings", size: 100, alwaysExists: true, sources: []use{{kind: "node_settings", only: o{"node": node}}}}, func(numbers []int) o {
			return o{"node": node, "hosts": listOf(numbers, func(n int) string { return fmt.Sprint(address(n), " host", n) })}
		}),
		withList(row{kind: "cluster_options", size: 100, alwaysExists: true}, func(numbers []int) o {
			return o{"registered_tags": listOf(numbers, formatted("t%d")), "tag_style": o{"color_map": listOf(numbers, formatted("t%d:ff0000"))}}
		}),
		withList(row{kind: "notification_matcher", size: 100}, func(numbers []int) o {
			return o{"name": "hosts", "targets": []any{"mail-to-root"}, "match_fields": listOf(numbers, formatted("exact:hostname=h%d"))}
		}),
		withList(row{kind: "notification_target"}, func(numbers []int) o {
			return o{"name": "hook", "webhook": o{"url": "https://example.com/hook", "method": "post", "headers": mapOf(numbers, formatted("X-%d"), formatted("v%d"))}}
		}),
		fromCourse(withList(row{kind: "sdn_subnet", sources: []use{{kind: "sdn_subnets"}}}, func(numbers []int) o {
			ranges := listOf(numbers, func(n int) o { return o{"first": address(2 * n), "last": address(2*n + 1)} })
			return o{"cidr": "198.18.0.0/16", "gateway": nil, "snat": nil, "dhcp_ranges": ranges}
		})),
		withList(row{kind: "node_network", size: 10, prepare: func(w *world) {
			objecttest.Port.Send(w.t, w.lab)
			w.call(http.MethodPut, "/nodes/pve1/network")
		}}, func(numbers []int) o {
			name, vlan := func(n int) string { return fmt.Sprint("eth1.", n+2) }, func(n int) o { return o{"vlan": o{"interface": "eth1", "id": n + 2}} }
			return o{"node": node, "interfaces": mapOf(numbers, name, vlan)}
		}),
		withList(row{kind: "vm", size: 100, sources: []use{{kind: "vm", only: o{"name": "vm-1"}}}}, func(numbers []int) o {
			trunks := listOf(numbers, func(n int) string { return fmt.Sprint(n + 2) })
			return objecttest.With(stoppedVM(nil, 0), o{"tags": listOf(numbers, formatted("t%d")), "network": o{"net0": o{"bridge": "vmbr1", "trunks": trunks}}})
		}),
		withList(row{kind: "container", size: 100}, func(numbers []int) o {
			return objecttest.With(container("stopped")(nil, 0), o{"tags": listOf(numbers, formatted("t%d")), "environment": listOf(numbers, formatted("V%d=1"))})
		}),
	}
}

// checkGrowth checks the provider's memory, which grows like its CPU time but does not depend on the machine's load. It
// cannot run in parallel, because the heap profile is that of the process.
func checkGrowth(t *testing.T, rows []row, run func(t *testing.T, r row, size int) []result) {
	t.Helper()
	tier.Long(t)
	usualRate := runtime.MemProfileRate
	runtime.MemProfileRate = bytesPerSample / 8
	defer func() { runtime.MemProfileRate = usualRate }()

	for _, r := range rows {
		t.Run(r.name(), func(t *testing.T) {
			var usual, tenfold []result
			protocol.OnFakeClock(t, func(t *testing.T) { usual = run(t, r, r.size) })
			protocol.OnFakeClock(t, func(t *testing.T) { tenfold = run(t, r, 10*r.size) })
			for i := range min(len(usual), len(tenfold)) {
				text := fmt.Sprintf("%s allocates %.1f MiB, and a tenth of that size %.1f MiB", tenfold[i].label(), tenfold[i].allocated/(1<<20), usual[i].allocated/(1<<20))
				if (growth{usual[i], tenfold[i]}).outgrowsMemory() {
					t.Error(text)
				} else if *showPaths {
					t.Log(text)
				}
			}
		})
	}
}

func TestListsAllocateLinearly(t *testing.T) {
	checkGrowth(t, slices.Concat(listRows(), otherLists()), func(t *testing.T, r row, size int) []result { return live(t, r, size, 0) })
}

// TestNewResourcesArePlannedLinearly has the types whose plans compare a resource with the others of the run.
func TestNewResourcesArePlannedLinearly(t *testing.T) {
	withHAGuests := func(w *world) { addHAGuests(w, w.size) }
	checkGrowth(t, []row{
		{
			kind: "ha_rule", size: 30, prepare: withHAGuests,
			config: func(_ *world, i int) o {
				return o{"name": fmt.Sprint("rule", i), "guests": []any{unmanagedID(i)}, "nodes": o{node: 1}}
			},
		},
		{
			kind: "backup_job", size: 30, prepare: withHAGuests,
			config: func(_ *world, i int) o {
				return o{"id": fmt.Sprint("job", i), "schedule": "02:00", "storage": "local", "retention": o{"keep_last": 3}, "guests": []any{unmanagedID(i)}}
			},
		},
	}, func(t *testing.T, r row, size int) []result {
		w := newWorld(t, r, size, 0)
		w.measure("plan", 1, func() { w.plan(w.configuration(func(i int) o { return r.config(w, i) }, protocol.Create)) })
		return w.results
	})
}
