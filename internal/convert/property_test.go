package convert_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/convert/mapping"
)

// generator writes configurations from the names of the mapping table, with any expression in any place.
type generator struct {
	*rand.Rand
	addresses []string
	// tracers counts the unknown arguments and comments, none of which may get lost.
	tracers int
}

func (g *generator) pick(choices ...string) string { return choices[g.IntN(len(choices))] }

func (g *generator) tracer() string {
	g.tracers++
	return fmt.Sprintf("tracer%d_", g.tracers)
}

func (g *generator) expression(depth int) string {
	if depth == 0 || g.IntN(3) == 0 {
		return g.pick(`0`, `-1`, `1.5`, `""`, `null`, `true`, `false`, `"dhcp"`, `"8G"`, `"ip=a,gw=b"`, `"$${x}"`, `"a$"`, `"scsi0"`, `"iso"`, `[]`, `{}`, `"a\nb"`,
			`var.x`, `local.y`, `each.value`, `each.key`, `count.index`, `self.id`, `it`, `it.key`, `it.value.a`, "(<<-T\n  a ${var.x}\n  T\n)",
			g.pick(g.addresses...)+g.pick("", ".id", "[0].name", "[*].id", ".*.vm_id", "[each.key]", ".disk[0].size", ".ipv4_addresses.1"))
	}
	shape := g.pick("E ? E : E", "E ? [E] : []", "(E\n+ E)", "(E\n? E\n: E)", "!E", "f(E, E)", "one(E)", "[E, E]", "{ a = E }", "{\n(E) = E\n}", `"ip=${E},gw=${E}"`, `"${E}G"`,
		`"%{if E}a%{endif}"`, "[for it in E : E if E]", "(E)[E]", "(E).a", "E == E")
	return regexp.MustCompile("E").ReplaceAllStringFunc(shape, func(string) string { return g.expression(depth - 1) })
}

func (g *generator) body(rows []mapping.Row, extra ...string) string {
	var out strings.Builder
	seen := map[string]bool{}
	argument := func(name string) {
		if !seen[name] && name != "" {
			seen[name] = true
			out.WriteString(name + " = " + g.pick(g.expression(2), g.expression(1), g.expression(0), "<<T\n${var.x}\nT") + "\n")
		}
	}
	for _, name := range extra {
		argument(name)
	}
	for range g.IntN(6) {
		if len(rows) == 0 || g.IntN(20) == 0 {
			argument(g.tracer())
			continue
		}
		row := rows[g.IntN(len(rows))]
		name := strings.Replace(g.pick(strings.Split(row.From, "|")...), "#", "1", 1)
		if g.IntN(8) == 0 { // Code in a comment stays even if the line below it is dropped.
			out.WriteString(g.pick("# "+g.tracer()+" = 1\n", "/* "+g.tracer()+"\n*/\n"))
		}
		switch choice := g.IntN(10); {
		case row.Shape == mapping.Argument || choice == 0:
			argument(name)
			argument(g.pick(append(row.Others(), "")...))
		case choice < 6:
			out.WriteString(name + " {\n" + g.body(row.Rows, row.Others()...) + "}\n")
		default:
			fmt.Fprintf(&out, "dynamic %q {\niterator = it\nfor_each = %s\ncontent {\n%s}\n}\n", name, g.expression(1), g.body(row.Rows, row.Others()...))
		}
	}
	return out.String()
}

func (g *generator) configuration() string {
	provider := mapping.Providers[g.IntN(len(mapping.Providers))]
	text := requiring(provider.Source) + "provider \"proxmox\" {\n" + g.body(provider.Config) + "}\n"
	for i := range 3 {
		typ := provider.Types[g.IntN(min(len(provider.Types), 3+i*100))] // The first is a guest.
		kind, prefix, name := "resource", "", g.pick(strings.Split(typ.From, "|")...)
		if typ.Role == mapping.Data {
			kind, prefix = "data", "data."
		}
		name = "proxmox_" + strings.TrimPrefix(name, "proxmox_")
		g.addresses = append(g.addresses, fmt.Sprintf("%s%s.r%d", prefix, name, i))
		text += fmt.Sprintf("%s %q \"r%d\" {\n%s%s}\n", kind, name, i, g.body(typ.Rows, g.pick("", "count", "for_each", "depends_on"), typ.Owner),
			g.pick("", "", "", "lifecycle {\nignore_changes = ["+g.pick("disk[0].size", "network[3]", "a.b", g.expression(1))+"]\n}\n"))
	}
	return text + "locals { y = " + g.pick("1", "local.y", g.addresses[1]) + " }\noutput \"o\" {\nvalue = " + g.expression(2) + "\n}\n"
}

// TestAnyConfigurationConverts checks that HCL that parses converts to HCL that parses, that a second
// run changes nothing, and that neither a comment nor an unknown argument is lost in silence.
func TestAnyConfigurationConverts(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for seed := range uint64(seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			g := &generator{Rand: rand.New(rand.NewPCG(seed, 0)), addresses: []string{"other.a"}}
			text := g.configuration()
			got := run(t, tree{"main.tf": text}, options(""))
			if strings.Contains(got.report, "cannot rewrite") {
				t.Errorf("a resource was left because its conversion did not parse:\n%s\n%s", got.report, text)
			}
			for _, tracer := range regexp.MustCompile(`tracer\d+_`).FindAllString(text, -1) {
				if !strings.Contains(got.files["main.tf"], tracer) && !strings.Contains(got.report, "it is not enabled") {
					t.Errorf("%s is lost:\n%s\n%s\n%s", tracer, text, got.files["main.tf"], got.report)
				}
			}
		})
	}
}

const seeds = 80
