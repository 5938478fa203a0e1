package manual_test

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/checkout"
	"terraform-provider-proxmox/internal/acctest/child"
	"terraform-provider-proxmox/internal/acctest/tier"
)

// scratch is a directory with copies of some of the tree's files.
type scratch string

func newScratch(t *testing.T, files ...string) scratch {
	t.Helper()

	s := scratch(t.TempDir())
	for _, file := range files {
		s.write(t, file, string(checkout.Read(t, file)))
	}
	return s
}

func (s scratch) write(t *testing.T, file, text string) {
	t.Helper()
	write(t, filepath.Join(string(s), filepath.Dir(file)), filepath.Base(file), []byte(text))
}

func (s scratch) read(t *testing.T, file string) string {
	t.Helper()
	return string(content(t, filepath.Join(string(s), file)))
}

func (s scratch) run(t *testing.T, program string, args ...string) (string, error) {
	t.Helper()

	command := child.Command(t, program, args...)
	command.Dir = string(s)
	// In a git hook, these would point git at the real repository.
	command.Env = slices.DeleteFunc(command.Environ(), func(entry string) bool { return strings.HasPrefix(entry, "GIT_") })
	output, err := command.CombinedOutput()
	return string(output), err
}

const sampleChangelog = "# Changelog\n\n## Unreleased\n\n## 1.2.30 - 2030-02-01\n\nNewer.\n\n" +
	"## [1.2.3] - 2030-01-01\n\nSee [a](docs/a.md#b) and [c](https://example.com).\n\n### Guests\n\n- One.\n\n## v1.2.2 (2029-01-01)\n\nOlder.\n\n## 1.2.1\n"

func TestReleaseNotes(t *testing.T) {
	t.Parallel()

	s := newScratch(t, "scripts/release-notes.sh")
	s.write(t, "CHANGELOG.md", sampleChangelog)
	owner, _, _ := strings.Cut(acctest.Source, "/")
	for tag, want := range map[string]string{
		"":       "Newer.\n",
		"v1.2.2": "Older.\n",
		"v1.2.3": "See [a](https://github.com/" + owner + "/" + checkout.Module + "/blob/v1.2.3/docs/a.md#b) and [c](https://example.com).\n\n### Guests\n\n- One.\n",
	} {
		if got, err := s.run(t, "scripts/release-notes.sh", tag); err != nil || got != want {
			t.Errorf("the notes of %q are %q (%v), want %q", tag, got, err, want)
		}
	}
	for tag, want := range map[string]string{"v1.2.4": "has no text", "v1.2.1": "has no text", "v1.2.3-rc.1": "has no text", "v1.2": "semantic", "1.2.3": "semantic"} {
		if got, err := s.run(t, "scripts/release-notes.sh", tag); err == nil || !strings.Contains(got, want) {
			t.Errorf("%s: got %q (%v), want an error with %q", tag, got, err, want)
		}
	}
}

// TestReleaseFiles gives the script what GoReleaser builds, with right and wrong checksum files.
func TestReleaseFiles(t *testing.T) {
	t.Parallel()

	if _, err := exec.LookPath("sha256sum"); err != nil {
		t.Skip("sha256sum is not installed")
	}
	const prefix, manifest = checkout.Module + "_1.2.3_", "terraform-registry-manifest.json"
	s := newScratch(t, "scripts/release-files.sh", "scripts/release-notes.sh", "scripts/bootstrap-proxmox-host.sh", manifest)
	s.write(t, "CHANGELOG.md", sampleChangelog)
	zips := []string{prefix + "darwin_arm64.zip", prefix + "linux_amd64.zip"}
	tools := []string{"pveconvert_1.2.3_linux_amd64.tar.gz", "pvelab_1.2.3_linux_amd64.tar.gz", prefix + "sbom.cdx.json"}
	for _, file := range slices.Concat(zips, tools) {
		s.write(t, "dist/"+file, file)
	}
	collect := func(tag string, listed ...string) (string, error) {
		sums := fmt.Sprintf("%x  %smanifest.json\n", sha256.Sum256(checkout.Read(t, manifest)), prefix)
		for _, file := range listed {
			sums += fmt.Sprintf("%x  %s\n", sha256.Sum256([]byte(file)), file)
		}
		s.write(t, "dist/"+prefix+"SHA256SUMS", sums)
		return s.run(t, "scripts/release-files.sh", tag)
	}

	for _, listed := range [][]string{zips[:1], {zips[0], zips[1], tools[1]}, {zips[0], zips[1], tools[2]}} {
		if output, err := collect("v1.2.3", listed...); err == nil || !strings.Contains(output, "would refuse") {
			t.Errorf("checksums of %v: got %q (%v), want a refusal", listed, output, err)
		}
	}
	if output, err := collect("v1.2.2", zips...); err == nil || !strings.Contains(output, "but the tag is") {
		t.Errorf("another version's tag: got %q (%v), want a refusal", output, err)
	}
	if output, err := collect("v1.2.3", zips...); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	published, err := os.ReadDir(filepath.Join(string(s), "dist/release/files"))
	acctest.Must(t, err)
	if want := len(zips) + len(tools) + 4; len(published) != want {
		t.Errorf("got the files %v, want %d: also the manifest, the setup script and two checksum files", published, want)
	}
	for _, file := range append(tools, "bootstrap-proxmox-host.sh") {
		if !strings.Contains(s.read(t, "dist/release/files/tools_1.2.3_checksums.txt"), "  "+file+"\n") {
			t.Errorf("%s has no checksum", file)
		}
	}
	if notes := s.read(t, "dist/release/notes.md"); !strings.HasSuffix(notes, "- One.\n") {
		t.Errorf("the notes are %q", notes)
	}
}

func TestSetOwner(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	owner, _, _ := strings.Cut(acctest.Source, "/")
	named := []string{"README.md", "internal/provider/provider.go", "internal/docgen/links/links.go", "scripts/release-notes.sh", ".github/workflows/release.yml"}
	s := newScratch(t, append(named, "scripts/set-owner.sh")...)
	others := fmt.Sprintf("other-%s/proxmox rival/proxmox %[1]s/account\n", owner)
	s.write(t, "others.md", others)
	for _, args := range [][]string{{"init", "--quiet"}, {"add", "."}} {
		_, err := s.run(t, "git", args...)
		acctest.Must(t, err)
	}

	for _, refused := range []string{"", "a/b", "-a", "a--b", "a b", "Rival", strings.Repeat("a", 40)} {
		if output, err := s.run(t, "scripts/set-owner.sh", refused); err == nil {
			t.Errorf("the owner %q is accepted: %s", refused, output)
		}
	}
	const next = "next-owner"
	output, err := s.run(t, "scripts/set-owner.sh", "Next-Owner")
	if err != nil || !strings.Contains(output, "state replace-provider "+acctest.Source+" "+next+"/proxmox") {
		t.Fatalf("%v\n%s", err, output)
	}
	for _, file := range named {
		if text := s.read(t, file); !strings.Contains(text, next+"/") || strings.Contains(text, acctest.Source) || strings.Contains(text, owner+"/"+checkout.Module) {
			t.Errorf("%s does not name the new owner alone", file)
		}
	}
	if got := s.read(t, "others.md"); got != others {
		t.Errorf("other names were changed: %s", got)
	}
	_, err = s.run(t, "scripts/set-owner.sh", owner)
	acctest.Must(t, err)
	if changed, err := s.run(t, "git", "diff", "--stat"); err != nil || changed != "" {
		t.Errorf("setting the first owner again does not restore the tree (%v):\n%s", err, changed)
	}
}

// TestRelease tags a release in a repository of two pages, and follows the advice of its refusals.
func TestRelease(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	s := newScratch(t, "scripts/release.sh", "scripts/release-tag.sh", "scripts/release-notes.sh", "internal/docgen/links/main.go", "internal/docgen/links/links.go")
	s.write(t, "go.mod", "module sample\n\ngo 1.26\n")
	s.write(t, "CHANGELOG.md", "## 1.2.3\n\nOne.\n")
	s.write(t, "docs/index.md", "[a](guides/a.md#top)\n")
	s.write(t, "docs/guides/a.md", "# Other\n")
	prints := func(commands, want string) {
		t.Helper()
		if got, err := s.run(t, "sh", "-ec", commands); err != nil || strings.TrimSpace(got) != want {
			t.Fatalf("%s: got %q (%v), want %q", commands, got, err, want)
		}
	}
	refuses := func(tag, want string) {
		t.Helper()
		if got, err := s.run(t, "scripts/release.sh", tag); err == nil || !strings.Contains(got, want) {
			t.Fatalf("%q: got %q (%v), want an error with %q", tag, got, err, want)
		}
	}
	prints(`git init -q -b main; git config user.name test; git config user.email test@example.com
		git config commit.gpgSign false; git config tag.gpgSign false; git add .; git commit -qm First`, "")

	refuses("", "name the tag")
	refuses("v1.2.4", "has no text")
	refuses("v1.2.3", "has no such heading")
	s.write(t, "docs/guides/a.md", "# Top\n")
	refuses("v1.2.3", "uncommitted")
	prints("git commit -qam Second; scripts/release.sh v1.2.3", "Tagged v1.2.3. To publish it, run: git push origin main v1.2.3")
	refuses("v1.2.3", "exists")

	prints("git status --short; scripts/release-tag.sh; git log --format=%s", "Second\nFirst")
	prints("git worktree list | wc -l", "1")
	prints("git switch -q --detach v1.2.3; scripts/release-tag.sh; git log --format=%s", "v1.2.3\nRelease v1.2.3\nSecond\nFirst")
	prints("cat docs/index.md", "[a](https://registry.terraform.io/providers/"+acctest.Source+"/1.2.3/docs/guides/a#top)")
	refuses("v1.2.3", "starts from main")
}
