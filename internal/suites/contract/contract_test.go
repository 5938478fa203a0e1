// The post-quantum key exchange would cost a tenth of the time: each plan and apply connects anew.
//go:debug tlsmlkem=0

package contract

import (
	"flag"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/provider"
)

var everything = flag.Bool("all", false, "run all cases instead of a sample")

// workers is well above the number of cores, since a case mostly waits for the provider's polls.
const workers = 8

func TestMain(m *testing.M) { acctest.Main(m) }

// job is the cases that share a subtest.
type job struct {
	name string
	run  func(t *testing.T, s stand) []verdict
	// always is set if every sample includes the job.
	always bool
}

// TestContract runs the cases. A pattern such as -run 'TestContract/vm/disks' runs all that match.
func TestContract(t *testing.T) {
	tier.Long(t)
	isFiltered := strings.Contains(flag.Lookup("test.run").Value.String(), "/")
	todo := make(chan job)
	results := &tally{excused: map[*exception]int{}}
	var group sync.WaitGroup
	for range workers {
		group.Go(func() {
			s := stand{drive: overProtocol}
			for each := range todo {
				parent := t
				t.Run(each.name, func(t *testing.T) {
					if s.server == nil {
						s.server = protocol.New(parent, provider.New("test")())
					}
					results.add(t, each.run(t, s))
				})
			}
		})
	}
	for _, each := range jobs(t) {
		if *everything || isFiltered || each.always || sampled(*sampleSeed, each.name) {
			todo <- each
		}
	}
	close(todo)
	group.Wait()

	t.Logf("%d cases: %d fail, %d are listed exceptions", results.cases, results.failed, results.excepted)
	t.Logf("the lab has judged the predictions of guests:\n%s", predictedParts)
	for _, shortfall := range predictedParts.Shortfalls() {
		if !isFiltered {
			t.Error(shortfall)
		}
	}
	for i := range exceptions {
		if each := &exceptions[i]; *everything && !isFiltered && results.excused[each] == 0 {
			t.Errorf("no case needs the exception for %s", each.cases)
		}
	}
}

// TestEveryResource creates, replaces and destroys each resource of the provider's schema, so that
// make test covers them all.
func TestEveryResource(t *testing.T) {
	t.Parallel()
	subjects, _ := generate(t)
	results := &tally{excused: map[*exception]int{}}
	for name := range protocol.New(t, provider.New("test")()).Schemas.ResourceSchemas {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i := slices.IndexFunc(subjects, func(in *subject) bool { return in.resource() == name && in.variant == "" })
			if i < 0 {
				t.Fatal("it has no subject without a variant: add one to the subjects")
			}
			s := stand{drive: overProtocol, server: protocol.New(t, provider.New("test")())}
			results.add(t, s.endEachWay(t, subjects[i], created))
		})
	}
}

// jobs generates all cases. It fails the test for a resource or attribute that it cannot test.
func jobs(t *testing.T) (found []job) {
	subjects, attributes := generate(t)
	for _, in := range subjects {
		origins := []origin{created}
		if in.kind == "vm" || in.kind == "container" {
			origins = append(origins, guestOrigins...)
		}
		for _, from := range origins {
			if in.variant != "" {
				continue
			}
			found = append(found, job{name: in.name() + "/" + from.name, always: len(origins) > 1, run: func(t *testing.T, s stand) []verdict {
				return s.endEachWay(t, in, from)
			}})
		}
	}
	for _, a := range attributes {
		found = append(found, job{name: a.name(), run: func(t *testing.T, s stand) []verdict {
			return s.try(t, a, a.changes(s.isOptional(t, a)))
		}})
	}
	return append(found, pairJobs(t, attributes)...)
}

// isOptional reports whether the configuration is valid without the attribute.
func (s stand) isOptional(t *testing.T, a *attribute) bool {
	return len(s.server.Manage(t, a.subject.resource()).Validate(t, a.at(t, omitted)).Errors()) == 0
}

func generate(t *testing.T) (subjects []*subject, attributes []*attribute) {
	schemas := protocol.New(t, provider.New("test")()).Schemas.ResourceSchemas
	files := newFiles(t)
	samples := newLibrary(t, commonSamples, guestSamples, vmSamples, containerSamples, seedSamples, otherSamples(files), objectSamples(t, files))
	subjects = slices.Concat(guestSubjects(), otherSubjects(files), objectSubjects(t))
	untested := maps.Clone(schemas)
	for _, in := range subjects {
		schema := schemas[in.resource()].Block.Attributes
		in.complete(schema, subjects)
		g := &generator{t: t, subject: in, samples: samples}
		g.object(schema, place{key: in.kind, config: in.config})
		attributes = append(attributes, g.found...)
		if in.only == nil {
			delete(untested, in.resource())
		}
	}
	for name := range untested {
		t.Errorf("%s has no subject: add a configuration to the subjects", name)
	}
	for _, key := range samples.unused() {
		t.Errorf("no attribute takes the sample %s", key)
	}
	return subjects, attributes
}

// tally counts the cases and reports those that fail.
type tally struct {
	sync.Mutex
	cases, failed, excepted int
	excused                 map[*exception]int
}

func (y *tally) add(t *testing.T, verdicts []verdict) {
	y.Lock()
	defer y.Unlock()

	for _, v := range verdicts {
		faults := slices.DeleteFunc(slices.Clone(v.faults), func(fault string) bool {
			excuse := exceptionFor(v.name, fault)
			y.excused[excuse]++
			return excuse != nil
		})
		y.cases++
		switch {
		case len(faults) != 0:
			y.failed++
			t.Errorf("%s: %s", v.name, strings.Join(faults, "\n"))
		case len(v.faults) != 0:
			y.excepted++
		}
	}
}
