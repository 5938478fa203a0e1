package releases

import (
	"encoding/json"
	"maps"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/samples"
)

// scenario leads to a state that remembers something which no refresh can find out, or to a change that has to stay
// possible. A release plays its first half, and this tree the second.
type scenario struct {
	// file is the configuration in testdata/scenarios.
	file string
	// holds is a part of the recorded state, as [recordsOf] prints it.
	holds string
	// onlyIn is set if only one release writes such a state, or if one recording is enough.
	onlyIn string
	// version is the Proxmox VE version, or empty for the lab's default.
	version string
	// provider is as in [example].
	provider map[string]string
	// keepsCA leaves the recorded CA in the state, so that the new lab is another cluster of the same name.
	keepsCA       bool
	begin, finish func(t *testing.T, s *stage)
}

// beforeScenarios are the releases that were recorded without scenarios.
var beforeScenarios = []string{"7bb6825", "0bfcfaf", "31ca24fe", "41e721be", "2d28bcfb", "3128b596"}

// TestRecordScenarios is run by `make add-release`.
func TestRecordScenarios(t *testing.T) {
	if *recordName == "" || slices.Contains(beforeScenarios, *recordName) {
		t.Skip("run by `make add-release`, for a release that has scenarios")
	}
	var recordings []*example
	t.Run("scenarios", func(t *testing.T) {
		for _, name := range slices.Sorted(maps.Keys(scenarios)) {
			if only := scenarios[name].onlyIn; only != "" && only != *recordName {
				continue
			}
			e := &example{Name: name, Version: scenarios[name].version, Provider: scenarios[name].provider}
			recordings = append(recordings, e)
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				scenarios[name].record(t, e)
			})
		}
	})
	if !t.Failed() {
		save(t, *recordName, scenariosFile, recordings)
	}
}

func (c scenario) record(t *testing.T, e *example) {
	t.Helper()

	e.Configuration, e.Variables = string(readFile(t, filepath.Join("testdata", "scenarios", c.file))), json.RawMessage("{}")
	s := &stage{Target: samples.NewLab(t, e.Version), workspace: releasedWorkspace(t), example: e}
	s.recorder = startRecorder(t, s.Target)
	e.write(t, s.workspace, s.Target)
	c.begin(t, s)

	e.Guests, e.Requests = guestsOf(t, s.Target), pinRandomValues(t, s.Target, s.recorder.recorded(t))
	e.State = s.state(t)
	acctest.OutputContains(t, recordsOf(t, e.State), c.holds)
}

// TestAccReleasedScenarios continues from the states in which each release has left the scenarios.
func TestAccReleasedScenarios(t *testing.T) {
	t.Parallel()

	eachRelease(t, func(t *testing.T, release string) {
		if slices.Contains(beforeScenarios, release) {
			return
		}
		for _, e := range load[[]example](t, release, scenariosFile) {
			t.Run(e.Name, func(t *testing.T) {
				t.Parallel()

				c, exists := scenarios[e.Name]
				if !exists {
					t.Fatal("the recording has no scenario")
				}
				if testing.Short() && release != latest && c.onlyIn == "" {
					t.Skip("a short run continues this scenario only from the last release")
				}
				s := &stage{example: &e}
				if c.keepsCA {
					s.Target, s.workspace = e.openInOtherCluster(t)
				} else {
					s.Target, s.workspace = e.open(t)
				}
				c.finish(t, s)
				acctest.EmptyPlan(t, s.workspace)
			})
		}
	})
}

// recordsOf prints the private keys and the attributes of a state, as lines of name=value.
func recordsOf(t *testing.T, state []byte) string {
	t.Helper()

	var lines []string
	for _, field := range privateState.FindAllStringSubmatch(string(state), -1) {
		for key, value := range privateKeys(field[2]) {
			lines = append(lines, key+"="+string(value))
		}
	}
	for path, value := range valuesOf(t, state) {
		lines = append(lines, path+"="+value)
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// stage is where a half of a scenario plays.
type stage struct {
	*acctest.Target
	workspace *cli.Workspace
	example   *example
	// recorder is nil in the second half.
	recorder *recorder
}

// set gives a variable a value for all later runs, including those of the second half.
func (s *stage) set(t *testing.T, name, value string) {
	t.Helper()

	var values map[string]string
	acctest.Must(t, json.Unmarshal(s.example.Variables, &values))
	values[name] = value
	encoded, err := json.Marshal(values)
	acctest.Must(t, err)
	s.example.Variables = encoded
	s.example.write(t, s.workspace, s.Target)
}

var guestBlock = regexp.MustCompile(`resource "proxmox_(vm|container)" "\w+" \{`)

// allowReplacements takes the upgrade step of a configuration that rolls out by replacement.
func (s *stage) allowReplacements(t *testing.T) {
	t.Helper()
	s.example.Configuration = guestBlock.ReplaceAllString(s.example.Configuration, "$0\n  replace = \"auto\"")
	s.example.write(t, s.workspace, s.Target)
}

func (s *stage) state(t *testing.T) []byte {
	t.Helper()
	return readFile(t, filepath.Join(s.workspace.Dir(), "terraform.tfstate"))
}

func (s *stage) apply(t *testing.T, options ...string) string {
	t.Helper()
	return acctest.MustRun(t, s.workspace, append([]string{"apply", "-auto-approve"}, options...)...)
}

// applyFails runs an apply that must fail for a reason, and returns its output.
func (s *stage) applyFails(t *testing.T, reason string, options ...string) string {
	t.Helper()

	output, err := s.workspace.Apply(t.Context(), options...)
	if err == nil || !strings.Contains(acctest.Unwrap(output), reason) {
		t.Fatalf("the apply has not failed with %q:\n%s", reason, output)
	}
	return acctest.Unwrap(output)
}

// byHand sends an operator's request, which in the first half becomes part of the recording.
func (s *stage) byHand(t *testing.T, method, path, form string) {
	t.Helper()

	request := samples.Request{Method: method, Path: path, Form: form}
	if stampsTime.MatchString(path) {
		request.At = time.Now()
	}
	samples.Replay(t, s.Target, []samples.Request{request})
	if r := s.recorder; r != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.requests, r.tasks = append(r.requests, request), append(r.tasks, "")
	}
}

// read returns the response of the lab to a GET.
func read[T any](t *testing.T, target *acctest.Target, path string) (data T) {
	t.Helper()
	acctest.Must(t, target.Hand.Call(t.Context(), http.MethodGet, path, nil, &data))
	return data
}
