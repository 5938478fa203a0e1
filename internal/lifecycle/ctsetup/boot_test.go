package ctsetup

import (
	"encoding/json"
	"io/fs"
	"math/rand/v2"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/child"
	"terraform-provider-proxmox/internal/proxmox"
)

// rootsVariable names the directory that scripts/debian-roots.sh prints.
const rootsVariable = "BOOT_TEST_ROOTS"

// The outcomes of a boot, beside the causes of failures.
const (
	succeeded = "succeeded"
	stopped   = "stopped without a result"
)

// TestBoot runs the entrypoint as the first process of a container, under real init systems.
func TestBoot(t *testing.T) {
	t.Parallel()
	if os.Getenv(rootsVariable) == "" {
		t.Skip("boots real init systems in a container, which needs root: run .ci/full boot")
	}
	roots := map[string]string{"systemd": filepath.Join(os.Getenv(rootsVariable), "13/ifupdown"), "busybox": busyBoxRoot(t)}
	for name, scenario := range map[string]func(*testing.T, *system){
		"success": success, "failure": failure, "reboot": reboot, "last-reboot": lastReboot, "largest": largest,
		"interpreter": missingInterpreter, "text": text, "clone": clone, "no-gzip": withoutGzip, "no-ip": withoutIP,
		"surroundings": surroundings, "signals": signals, "own-signals": signalsToItself, "daemon": daemon, "mount": mountInDirectory,
		"private": private, "private-missing": privateMissing,
	} {
		for init, root := range roots {
			if init == "busybox" && strings.HasPrefix(name, "no-") {
				continue // Its shell has these programs built in.
			}
			t.Run("setup-"+name+"/"+init, func(t *testing.T) {
				t.Parallel()
				s := &system{root: root, directory: t.TempDir(), uid: uid}
				s.write(t, "etc/cloud/cloud-init.disabled", "")
				s.write(t, "etc/systemd/system/slow.service", "[Service]\nType=oneshot\nExecStart=/bin/sh -c 'sleep 3; touch /run/booted'\n")
				s.write(t, "etc/systemd/system/multi-user.target.d/slow.conf", "[Unit]\nWants=slow.service\n")
				scenario(t, s)
			})
		}
	}
}

func success(t *testing.T, s *system) {
	const script = "set -e\nid -u >>/ran\ntest -e /run/booted\nip address show dev eth0 | grep -q 10.0.0.100\necho output\necho errors >&2\n"
	s.network = Network{HasAddress: true, IPv4: 2}
	s.boot(t, script, succeeded)
	if log := s.read(t, Log); !strings.Contains(log, "output\nerrors\n") {
		t.Errorf("the log lacks the script's output:\n%s", log)
	}
	s.boot(t, script, succeeded)
	s.want(t, "ran", "0\n")
}

func failure(t *testing.T, s *system) {
	const script = "echo once >>/ran\nexit 255\n"
	s.boot(t, script, "its setup script exited with status 255")
	s.boot(t, script, "its setup script exited with status 255")
	s.want(t, "ran", "once\n")
}

func missingInterpreter(t *testing.T, s *system) {
	s.boot(t, "#! /bin/fish -l\ntrue\n", "its setup script exited with status 127")
	if log := s.read(t, Log); !strings.Contains(log, "has no interpreter /bin/fish,") {
		t.Errorf("the log does not name the interpreter:\n%s", log)
	}
}

func reboot(t *testing.T, s *system) {
	const script = "echo once >>/ran\ntrap 'exit 0' TERM\nreboot\nsleep 100\n"
	s.boot(t, script, stopped)
	s.boot(t, script, errInterrupted.Cause)
	s.want(t, "ran", "once\n")
}

// The command returns 0 before the shutdown has come far.
func lastReboot(t *testing.T, s *system) {
	s.boot(t, "reboot\n", stopped)
	s.boot(t, "reboot\n", errInterrupted.Cause)
}

func largest(t *testing.T, s *system) {
	random := make([]byte, MaxScript)
	_, _ = rand.NewChaCha8([32]byte{}).Read(random)
	script := Normalize("#!/bin/sh\ncat \"$0\" >/copy\nexit\n" + string(random))[:MaxScript-1] + "\n"
	s.boot(t, script, succeeded)
	s.want(t, "copy", script)
}

func private(t *testing.T, s *system) {
	const ownKeys = "# --- BEGIN PVE ---\nssh-ed25519 AAAA a\\b %s *\n"
	random := make([]byte, MaxScript)
	_, _ = rand.NewChaCha8([32]byte{}).Read(random)
	script := Normalize("#!/bin/sh\ncat \"$0\" >/copy\nexit\n" + string(random))[:MaxScript-1] + "\n"
	s.isPrivate = true
	s.write(t, "etc/passwd", "root:x:0:0::/root:/bin/sh\n")
	s.write(t, KeysFile, ownKeys+Script{Text: script, IsPrivate: true}.SSHKeys()[0]+"\n# --- END PVE ---\n")
	s.boot(t, script, succeeded)
	s.want(t, "copy", script)
	s.want(t, KeysFile, ownKeys+"# --- END PVE ---\n")
	s.boot(t, script, succeeded)
}

func privateMissing(t *testing.T, s *system) {
	s.isPrivate = true
	s.boot(t, "true\n", errMissing.Cause)
}

func text(t *testing.T, s *system) {
	const line = "' \" `touch /injected` $(touch /injected) \\n %s é 日本 \t ' terraform-setup \r x\n"
	s.boot(t, "\ufeff#!/bin/sh -e\r\ncat >/copy <<'END'\r\n"+line+"END\r\necho $- >/options\r\n", succeeded)
	s.want(t, "copy", line)
	s.want(t, "options", "e\n")
	if _, err := os.Stat(s.path("injected")); err == nil {
		t.Error("the text was run as a command")
	}
}

// A copy of the root volume has the result of its source.
func clone(t *testing.T, s *system) {
	s.boot(t, "echo source >>/ran\n", succeeded)
	s.uid = otherUID
	s.boot(t, "echo clone >>/ran\nexit 1\n", "its setup script exited with status 1")
	s.want(t, "ran", "source\nclone\n")
}

func withoutGzip(t *testing.T, s *system) {
	s.remove(t, "gzip")
	s.boot(t, "true\n", "its setup script could not be unpacked")
}

func withoutIP(t *testing.T, s *system) {
	s.remove(t, "ip")
	s.boot(t, "true\n", stopped)
	if log := s.read(t, Log); !strings.Contains(log, "lacks the program ip") || strings.Contains(log, "running") {
		t.Errorf("the log does not name the missing program, or the script has run:\n%s", log)
	}
}

// system is a container whose changes to its root file system outlast a boot.
type system struct {
	root, directory, uid string
	network              Network
	isPrivate            bool
}

// boot boots the container once with a script, and checks the outcome, and that no file has the script.
func (s *system) boot(t *testing.T, script, want string) {
	t.Helper()
	command := Command(s.uid, Script{Text: script, IsPrivate: s.isPrivate}, s.network)
	console, err := child.Command(t, "sh", append([]string{"testdata/boot.sh", s.root, s.directory}, argumentsOf(command)...)...).CombinedOutput()
	got := stopped
	if found, result := ResultIn(s.interfaces(t)); result != nil {
		got = result.Error()
	} else if found {
		got = succeeded
	}
	if err != nil || got != want {
		log, _ := os.ReadFile(s.path(Log))
		t.Fatalf("the outcome is %q (%v), want %q\n%s\n%s", got, err, want, log, console)
	}
	must(t, filepath.WalkDir(s.path(""), func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() && entry.Name() != "copy" {
			content, _ := os.ReadFile(name)
			if string(content) == Normalize(script) || strings.Contains(string(content), Script{Text: script}.packed()) {
				t.Errorf("%s has the script", name)
			}
		}
		return err
	}))
}

// interfaces reads the output of the command with which Proxmox VE lists a container's interfaces.
func (s *system) interfaces(t *testing.T) (interfaces []proxmox.AgentInterface) {
	t.Helper()
	var listed []struct {
		Addresses []struct {
			Local     netip.Addr `json:"local"`
			PrefixLen int        `json:"prefixlen"`
		} `json:"addr_info"`
	}
	content, err := os.ReadFile(filepath.Join(s.directory, "interfaces"))
	must(t, err)
	must(t, json.Unmarshal(content, &listed))
	for _, each := range listed {
		var found proxmox.AgentInterface
		for _, address := range each.Addresses {
			found.IPs = append(found.IPs, netip.PrefixFrom(address.Local, address.PrefixLen))
		}
		interfaces = append(interfaces, found)
	}
	return interfaces
}

func (s *system) path(name string) string { return filepath.Join(s.directory, "upper", name) }

func (s *system) write(t *testing.T, name, content string) {
	t.Helper()
	writeFile(t, s.path(name), content)
}

// remove hides a program of the root file system, as the overlay file system does for a deleted file.
func (s *system) remove(t *testing.T, program string) {
	t.Helper()
	for _, directory := range []string{"usr/bin", "usr/sbin"} {
		must(t, os.MkdirAll(s.path(directory), 0o755))
		must(t, child.Command(t, "mknod", s.path(directory+"/"+program), "c", "0", "0").Run())
	}
}

func (s *system) read(t *testing.T, name string) string {
	t.Helper()
	content, err := os.ReadFile(s.path(name))
	must(t, err)
	return string(content)
}

func (s *system) want(t *testing.T, name, content string) {
	t.Helper()
	if got := s.read(t, name); got != content {
		t.Errorf("/%s has %d bytes, want %d: %.200q, want %.200q", name, len(got), len(content), got, content)
	}
}

// busyBoxRoot builds a root file system with nothing but BusyBox. It has no /var.
func busyBoxRoot(t *testing.T) string {
	t.Helper()
	root := t.TempDir()
	must(t, os.Chmod(root, 0o755))
	program, err := exec.LookPath("busybox")
	must(t, err)
	content, err := os.ReadFile(program)
	must(t, err)
	writeFile(t, root+"/usr/bin/busybox", string(content))
	applets, err := child.Command(t, program, "--list").Output()
	must(t, err)
	for applet := range strings.FieldsSeq(string(applets)) {
		if applet != "busybox" {
			must(t, os.Symlink("busybox", root+"/usr/bin/"+applet))
		}
	}
	must(t, os.Symlink("usr/bin", root+"/bin"))
	must(t, os.Symlink("usr/bin", root+"/sbin"))
	writeFile(t, root+"/etc/os-release", "ID=busybox\n")
	writeFile(t, root+"/etc/inittab", "::sysinit:/etc/init.d/rcS\n")
	writeFile(t, root+"/etc/init.d/rcS", "#!/bin/sh\nsleep 3\ntouch /run/booted\n")
	return root
}

func writeFile(t *testing.T, name, content string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(name), 0o755))
	must(t, os.WriteFile(name, []byte(content), 0o755))
}
