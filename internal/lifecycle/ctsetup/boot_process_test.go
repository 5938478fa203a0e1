package ctsetup

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// The scenarios of TestBoot for the process in which a script runs.

func surroundings(t *testing.T, s *system) {
	s.write(t, "root/.keep", "")
	s.write(t, "etc/passwd", "daemon:x:1:1::/:/bin/false\nroot:x:0:0::/root:/usr/bin/sh\n")
	s.write(t, "etc/environment", "# A=comment\nno variable\nexport A=\"$b c\"\nB='=' # comment\nPATH=/opt/bin")
	s.write(t, "etc/default/locale", "LANG=xx_XX.UTF-8\n")
	s.boot(t, `
  #!/bin/sh -eu
  echo first
  echo second >/dev/stderr
  ls /proc/self/fd >/files
  read -r pid _ _ _ group session terminal _ </proc/$$/stat
  echo "$((group - pid)) $((session - pid)) $terminal $(pwd) $(umask)" >/process
  echo "$USER $LOGNAME $HOME $SHELL $LANG $A $B ${PATH%%/bin:*} $container" >/variables
  test -f "$0"
  cat
  cd "$(dirname "$0")"
  pwd >/directory
  touch download
`, succeeded)
	s.want(t, "files", "0\n1\n2\n3\n") // ls has opened the last one.
	s.want(t, "process", "0 0 0 /root 0022\n")
	s.want(t, "variables", "root root /root /usr/bin/sh C.UTF-8 $b c = /opt systemd-nspawn\n")
	if _, err := os.Stat(s.path(strings.TrimSpace(s.read(t, "directory")))); !os.IsNotExist(err) {
		t.Errorf("the script's directory is still there (%v)", err)
	}
	if log := s.read(t, Log); !strings.Contains(log, "running the script\nfirst\nsecond\nterraform-setup: the script exited") {
		t.Errorf("the log is not the script's output:\n%s", log)
	}
}

// The line for a password ends only by SIGPIPE. The cat that writes the log proves that the boot has ignored that signal.
func signals(t *testing.T, s *system) {
	s.boot(t, `grep -E '^Sig(Blk|Ign)' /proc/self/status >/signals
echo $((0x$(grep SigIgn /proc/$(pidof cat)/status | cut -f 2) >> 12 & 1)) >/inherited
cat /dev/urandom | tr -dc a | fold -w 4 | head -n 1 >/password
`, succeeded)
	s.want(t, "inherited", "1\n")
	s.want(t, "signals", "SigBlk:\t0000000000000000\nSigIgn:\t0000000000000000\n")
	s.want(t, "password", "aaaa\n")
}

func signalsToItself(t *testing.T, s *system) {
	for i, test := range []struct {
		script string
		status int
	}{
		{"trap 'kill 0' EXIT\nsleep 1000 &\n", 143},
		{"kill -KILL 0\n", 137},
		{"kill -INT $$\n", 130},
		{"kill -STOP $$\nexit 4\n", 4},
		{"kill -KILL $PPID\nsleep 1000\n", 255},
		{"rm -r \"$(dirname \"$0\")\"\nexec sh -c 'exit 3' >&- 2>&-\n", 3},
	} {
		s.uid = fmt.Sprintf("%s%d", uid[:len(uid)-1], i)
		s.boot(t, test.script, fmt.Sprintf("its setup script exited with status %d", test.status))
	}
}

func daemon(t *testing.T, s *system) {
	s.boot(t, "sleep 1000 &\nsetsid sh -c 'while sleep 1; do echo alive; done' &\n", succeeded)
}

// The removal of the script's directory must not reach into a share that the script has left mounted there.
func mountInDirectory(t *testing.T, s *system) {
	s.write(t, "share/data", "kept")
	s.boot(t, "set -e\ncd \"$(dirname \"$0\")\"\nmkdir mnt\nmount -o bind /share mnt\n", succeeded)
	s.want(t, "share/data", "kept")
}
