package pvelab

import (
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
)

// get fetches a path of the web interface without logging in.
func get(t *testing.T, l *Lab, path string) (int, http.Header, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, l.URL()+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := rootClient(t, l).http.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, resp.Header, string(body)
}

func TestPage(t *testing.T) {
	t.Parallel()
	l := startLab(t, Options{})
	c := rootClient(t, l)
	c.create("vmid=110", "name=web", "tags=a;b", "description=terraform-proxmox-uid=x/110", "cipassword=hidden-word")
	c.task("POST", "/nodes/pve1/qemu/110/status/start")
	l.locked(func() { l.guests[110].conf["name"] = "<script>" })
	if a := c.call("GET", "/nodes/pve1/qemu/999/config", nil); a.status < 400 {
		t.Fatal("VM 999 exists, want an error")
	}
	if err := l.Faults().NodeOffline("pve3"); err != nil {
		t.Fatal(err)
	}
	before := l.Counters().Snapshot().Total

	status, header, body := get(t, l, "/")
	if status != http.StatusOK || !strings.HasPrefix(header.Get("Content-Type"), "text/html") {
		t.Fatalf("got %d %v", status, header)
	}
	for _, want := range []string{
		`<td>pve3</td><td><span class="bad">offline`,
		`<td>110</td><td>VM</td><td>&lt;script&gt;</td><td>pve1</td><td><span class="good">running</span></td><td>yes</td><td>a;b</td>`,
		`<td>qmstart 110</td><td>root@pam!tok</td><td class="long"><span class="good">OK`,
		`GET /nodes/pve1/qemu/999/config</td><td><span class="bad">500`,
		`<!DOCTYPE html>`,
	} {
		if !strings.Contains(body, want) {
			t.Errorf("no %q in\n%s", want, body)
		}
	}
	if strings.Contains(body, "hidden-word") {
		t.Error("a password is shown")
	}
	if outside := regexp.MustCompile(`(?:src|href)=|@import|url\(`).FindString(body); outside != "" {
		t.Errorf("the page loads an external resource: %s", outside)
	}
	if after := l.Counters().Snapshot().Total; after != before {
		t.Errorf("the page counts as %d API requests, want 0", after-before)
	}
	if _, _, part := get(t, l, "/?part"); strings.Contains(part, "<html") || !strings.Contains(part, `<table id="guests">`) {
		t.Errorf("want a page fragment with the table of guests, got\n%s", part)
	}
}
