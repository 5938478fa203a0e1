package pvelab

import (
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// execResult is what a command in the guest writes, and how and when it exits.
type execResult struct {
	out, err string
	code     int
	started  time.Time
	// takes is in simulated time.
	takes time.Duration
}

// firstGuestPID is the PID of the first command after a boot.
const firstGuestPID = 178

// agentExec starts a command in the guest.
func agentExec(c *call) (any, error) {
	input, err := perlBytes(c.params.str("input-data"))
	if err != nil {
		return nil, err
	}
	command := c.params.list("command")
	g, err := c.agentFor("guest-exec", command...)
	if err != nil {
		return nil, err
	}
	if len(command) == 0 {
		return nil, fail("Agent error: Parameter 'path' is missing")
	}
	if cause := c.lab.whyNotExecutable(g, command[0]); cause != "" {
		return nil, fail("Agent error: Failed to execute child process “%s” (%s)", command[0], cause)
	}
	r := c.lab.execute(g, command, input)
	r.started = c.lab.clock.Now()
	pid := firstGuestPID + g.run.execCount
	g.run.execs[pid] = r
	g.run.execCount++
	return map[string]any{"pid": pid}, nil
}

// RemovePrograms makes a guest lack programs, by their names without a directory. A container does not
// start without that of its entrypoint. Passing none clears the fault. The guest need not exist yet.
func (f *Faults) RemovePrograms(vmid int, names ...string) {
	f.lab.locked(func() { f.lab.removedPrograms[vmid] = names })
}

// whyNotExecutable returns the system's error for a program that cannot be started, or "". A space
// outside a path of Windows is treated as a command line in place of a program.
func (l *Lab) whyNotExecutable(g *guest, program string) string {
	_, exists := l.guestFile(g, program)
	switch {
	case exists && slices.Contains([]string{"/etc/hostname", "/etc/machine-id", "/etc/os-release"}, program):
		return "Permission denied"
	case slices.Contains(l.removedPrograms[g.vmid], path.Base(program)), !exists && strings.Contains(program, " ") && !strings.Contains(program, `\`):
		return "No such file or directory"
	}
	return ""
}

// agentExecStatus reports a command's state. The agent forgets the command once it has reported
// its exit.
func agentExecStatus(c *call) (any, error) {
	g, err := c.agentFor("guest-exec-status")
	if err != nil {
		return nil, err
	}
	pid := c.params.integer("pid")
	r, known := g.run.execs[pid]
	if !known {
		return nil, fail("Agent error: PID ld does not exist")
	}
	if r.takes > 0 && float64(c.lab.clock.Now().Sub(r.started))*c.lab.opts.Speed < float64(r.takes) {
		return map[string]any{"exited": 0}, nil
	}
	delete(g.run.execs, pid)
	status := map[string]any{"exited": 1, "exitcode": r.code}
	for stream, text := range map[string]string{"out": r.out, "err": r.err} {
		if text != "" {
			status[stream+"-data"] = perlText([]byte(text[:min(len(text), agentOutputLimit)]))
			status[stream+"-truncated"] = boolInt(len(text) > agentOutputLimit)
		}
	}
	return status, nil
}

// writesZeros matches the command that prints fewer than 100 MB of zeros, or writes them to a file.
var writesZeros = regexp.MustCompile(`^(?:head -c (\d{1,8}) /dev/zero|sh -c head -c (\d{1,8}) /dev/zero > ?(/\S+))$`)

// execute simulates a few ordinary programs. Any other prints its command line.
func (l *Lab) execute(g *guest, command []string, input []byte) execResult {
	program, args := path.Base(command[0]), command[1:]
	line := strings.Join(args, " ")
	switch zeros := writesZeros.FindStringSubmatch(program + " " + line); {
	case zeros != nil:
		size, _ := strconv.Atoi(zeros[1] + zeros[2])
		if file := zeros[3]; file != "" {
			g.run.writeFile(file, make([]byte, size))
			return execResult{}
		}
		return execResult{out: strings.Repeat("\x00", size)}
	case program == "true":
		return execResult{}
	case program == "false":
		return execResult{code: 1}
	case program == "echo":
		return execResult{out: line + "\n"}
	case program == "hostname":
		return execResult{out: g.run.host + "\n"}
	case program == "cat" && len(args) == 0:
		return execResult{out: string(input)}
	case program == "cat":
		return l.cat(g, args)
	case program == "tee":
		return l.tee(g, args, input)
	case program == "touch":
		return l.tee(g, append([]string{"-a"}, args...), nil)
	case program == "sleep":
		seconds, _ := strconv.ParseFloat(line, 64)
		return execResult{takes: time.Duration(seconds * float64(time.Second))}
	case program == "sh" && strings.HasPrefix(line, "-c exit "):
		code, _ := strconv.Atoi(strings.TrimPrefix(line, "-c exit "))
		return execResult{code: code}
	case program == "systemctl" && len(args) > 1 && args[0] == "is-active":
		state := orDefault(l.services[g.vmid][args[len(args)-1]], "inactive")
		if state != "active" {
			return execResult{out: state + "\n", code: 3}
		}
		return execResult{out: state + "\n"}
	}
	return execResult{out: strings.Join(command, " ") + "\n"}
}

func (l *Lab) cat(g *guest, names []string) (r execResult) {
	var out, failures strings.Builder
	for _, name := range names {
		content, exists := l.guestFile(g, name)
		if out.Write(content); !exists {
			failures.WriteString("cat: " + name + ": No such file or directory\n")
			r.code = 1
		}
	}
	r.out, r.err = out.String(), failures.String()
	return r
}

func (l *Lab) tee(g *guest, args []string, input []byte) execResult {
	appends := slices.Contains(args, "-a")
	for _, name := range without(args, func(arg string) bool { return arg == "-a" }) {
		var old []byte
		if appends {
			old, _ = l.guestFile(g, name)
		}
		g.run.writeFile(name, slices.Concat(old, input))
	}
	return execResult{out: string(input)}
}
