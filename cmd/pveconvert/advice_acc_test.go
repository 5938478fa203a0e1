package main

import (
	"bytes"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

var (
	concernsGuest = regexp.MustCompile(`/(qemu|lxc|ha)(/|$)`)
	commentLine   = regexp.MustCompile(`(?m)^ *#.*\n`)
	alignment     = regexp.MustCompile(` +=`)
)

// TestAccAdviceTouchesNoGuest follows the advice of each to-do. The apply then writes only the guests'
// markers, the next plan is empty, and nothing is left to do.
func TestAccAdviceTouchesNoGuest(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for name, steps := range readScripts(t) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			target, fixture := acctest.OnlyLab(t, "the old state has fixed VMIDs", pvelab.Options{Version: "9.3"}), steps.fixture(t)
			root, err := byhand.Login(t.Context(), target.Lab.URL(), "root@pam", target.Lab.RootPassword(), target.Lab.CAPEM())
			acctest.Must(t, err)
			acctest.Must(t, target.Lab.Faults().SetDisk("pve1", pvelab.Disk{Device: "/dev/sdb", Serial: "S1"}))
			buildCluster(t, root, filepath.Join(fixture, "cluster.txt"))
			for _, each := range steps.with("first") {
				each.verb, each.argument, _ = strings.Cut(each.argument, " ")
				adviceRun{dir: filepath.Join(fixture, "before")}.take(t, each)
			}
			workspace := oldWorkspace(t, target, fixture)
			before, calls := guestsOf(t, target.Hand, false), len(target.Proxy.Calls())
			adviceRun{workspace.Dir(), workspace, target.Endpoint}.convertAndFollow(t, steps)

			output := acctest.MustRun(t, workspace, "apply", "-auto-approve")
			acctest.OutputContains(t, output, " 0 destroyed")
			for _, each := range steps.with("prints") {
				acctest.OutputContains(t, output, each.argument)
			}
			for _, each := range steps.with("afterwards") {
				each.verb, each.argument, _ = strings.Cut(each.argument, " ")
				adviceRun{workspace.Dir(), workspace, target.Endpoint}.take(t, each)
			}
			for _, call := range target.Proxy.Calls()[calls:] {
				mustStay := concernsGuest.MatchString(call.Path) || len(steps.with("unchanged")) > 0
				if call.Method != http.MethodGet && mustStay && !strings.HasSuffix(call.Path, "/config") {
					t.Errorf("the switch called %s", call)
				}
			}
			after := guestsOf(t, target.Hand, true)
			for _, each := range steps.with("holder") {
				vmid, err := strconv.Atoi(each.argument)
				acctest.Must(t, err)
				before[vmid] = after[vmid]
			}
			if diff := gocmp.Diff(before, after); diff != "" {
				t.Errorf("the switch changed guests:\n%s", diff)
			}
			acctest.EmptyPlan(t, workspace)
			follow(t, workspace, "pveconvert .\npveconvert -check .")
			for _, each := range steps.with("finally") {
				acctest.OutputContains(t, follow(t, workspace, each.argument), strings.TrimSpace(each.text))
			}
		})
	}
}

// adviceRun is the user's directory. It has no workspace before the conversion.
type adviceRun struct {
	dir       string
	workspace *cli.Workspace
	endpoint  string
}

// convertAndFollow converts the files, deletes their comments, and takes the steps before the apply.
func (r adviceRun) convertAndFollow(t *testing.T, steps script) {
	t.Helper()
	var out bytes.Buffer
	if status := run(t.Context(), append(steps.command(r.dir, filepath.Join(r.dir, "terraform.tfstate")), "-write"), nil, &out, &out); status != leftToDo {
		t.Fatalf("exit status %d\n%s", status, &out)
	}
	acctest.Must(t, filepath.WalkDir(r.dir, func(path string, _ fs.DirEntry, err error) error {
		if filepath.Ext(path) == ".tf" {
			writeText(t, path, alignment.ReplaceAllString(commentLine.ReplaceAllString(readText(t, path), ""), " ="))
		}
		return err
	}))
	for _, each := range steps {
		if !slices.Contains(strings.Fields("from old cluster state guest holder reports first afterwards prints unchanged finally"), each.verb) {
			r.take(t, each)
		}
	}
	if t.Failed() {
		t.FailNow()
	}
}

// take takes one step of an advice. "first" before its verb moves it before the conversion, and "afterwards"
// behind the apply. "prints TEXT" is a part of the apply's output, and "unchanged" forbids it to change an object.
// "finally COMMAND" runs last, and prints the step's text.
func (r adviceRun) take(t *testing.T, s step) {
	t.Helper()
	file := filepath.Join(r.dir, s.file)
	replace := func(with string) {
		text := readText(t, file)
		if !strings.Contains(text, s.argument) {
			t.Errorf("%s lacks %q:\n%s", s.file, s.argument, text)
		}
		writeText(t, file, strings.Replace(text, s.argument, strings.TrimSpace(with), 1))
	}
	switch s.verb {
	case "write":
		writeText(t, file, s.text)
	case "append":
		writeText(t, file, readText(t, file)+s.text)
	case "replace":
		replace(s.text)
	case "after":
		replace(s.argument + "\n" + s.text)
	case "forget":
		writeText(t, file, readText(t, file)+"removed {\n from = "+s.argument+"\n lifecycle { destroy = false }\n}\n")
	case "import":
		to, id, _ := strings.Cut(s.argument, " ")
		writeText(t, file, readText(t, file)+"import {\n to = "+to+"\n id = \""+id+"\"\n}\n")
	case "delete":
		acctest.Must(t, os.Remove(file))
	case "proxy":
		r.workspace.Setenv("HTTPS_PROXY", tunnel(t, s.argument, r.endpoint))
		r.workspace.Setenv("NO_PROXY", "localhost")
	case "run":
		follow(t, r.workspace, s.argument)
	default:
		t.Fatalf("%s has the unknown step %q", s.file, s.verb)
	}
}

// tunnel returns the URL of an HTTP proxy at which one host with its port leads to the lab, and no other anywhere.
func tunnel(t *testing.T, host, endpoint string) string {
	t.Helper()
	address, err := url.Parse(endpoint)
	acctest.Must(t, err)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Host != host {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		lab, err := new(net.Dialer).DialContext(r.Context(), "tcp", address.Host)
		if err != nil {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		defer lab.Close()
		client, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer client.Close()
		_, _ = io.WriteString(client, "HTTP/1.1 200 OK\r\n\r\n")
		go func() { _, _ = io.Copy(client, lab) }()
		_, _ = io.Copy(lab, client)
	}))
	t.Cleanup(server.Close)
	return server.URL
}
