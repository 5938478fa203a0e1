package keycheck_test

import "testing"

func TestFollowsOpenTypesAndFilters(t *testing.T) {
	t.Parallel()
	expect(t, options(), tree{
		"main.tf": `variable "open" {
  type    = map(object({ cpu = any }))
  default = { a = { cpu = { open = 1 } } }
}
variable "closed" {
  type    = object({ cores = number })
  default = { cores = 1, closed = 1 }
}
` + vm("a", `cpu = var.open.a.cpu`) + vm("b", `cpu = var.closed`) +
			vm("c", `cpu = { for k, v in { kept = 1 } : k => v if v != null }`) +
			vm("d", `cpu = { for k, v in { filtered = 1 } : k => v if k == "cores" }`) +
			vm("e", `cpu = { for k, v in { CORES = 1 } : lower(k) => v }`),
	}, "has no open", "has no kept")
}

func TestFollowsSplatsAndEncodings(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]string{
		`rules = local.list[*].cpu`:                     "listed",
		`rules = local.list.*.cpu`:                      "listed",
		`cpu = one(local.list[*].cpu)`:                  "listed",
		`cpu = (local.list[*].cpu)[0]`:                  "listed",
		`rules = values(local.map)[*].cpu`:              "mapped",
		`rules = local.map.a.cpu[*]`:                    "mapped",
		`rules = flatten(local.list[*].all[*].cpu)`:     "nested",
		`cpu = jsondecode(jsonencode(local.map)).a.cpu`: "mapped",
		`cpu = yamldecode(yamlencode(local.map.a.cpu))`: "mapped",
	} {
		expect(t, options(), tree{"main.tf": `locals {
  list = [{ cpu = { listed = 1 }, all = [{ cpu = { nested = 1 } }] }]
  map  = { a = { cpu = { mapped = 1 } } }
}
` + vm("a", value)}, "has no "+want)
	}
}

func TestAPositionSelectsOneElement(t *testing.T) {
	t.Parallel()
	const locals = "locals {\n  pair = [{ cores = 1 }, { mib = 512 }]\n}\n"
	expect(t, options(), tree{"main.tf": locals + vm("a", "cpu = local.pair[0]; memory = local.pair.1")})
	for _, value := range []string{"local.pair[1]", "reverse(local.pair)[0]", "slice(local.pair, 1, 2)[0]", "concat(var.list, local.pair)[0]"} {
		expect(t, options(), tree{"main.tf": locals + vm("a", "cpu = "+value)}, "cpu has no mib")
	}
}
