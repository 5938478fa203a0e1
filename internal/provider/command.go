package provider

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/mattn/go-shellwords"
	"github.com/shirou/gopsutil/v4/process"

	"terraform-provider-proxmox/internal/runfacts/notes"
	"terraform-provider-proxmox/internal/server"
	"terraform-provider-proxmox/internal/server/rawvalue"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// ServeAsPlugin is like [Serve] for a process started by the CLI, which starts one for each provider block and
// each phase of a command.
func ServeAsPlugin(ctx context.Context, version string) tfprotov6.ProviderServer {
	s := &served{command: inspect(ctx, os.Getppid()), notes: notes.Store{Command: processName(ctx, os.Getppid())}}
	s.notes.State = s.notes.FindState(s.command.StateFile)
	s.Server = serveIn(s.with(ctx), ".", &proxmoxProvider{version: version, env: os.LookupEnv})
	return s
}

// ServeForDebugging is like [Serve] for a process that any number of commands attach to. It knows neither their
// directories nor their arguments.
func ServeForDebugging(ctx context.Context, version string) tfprotov6.ProviderServer {
	return &served{Server: server.Serve(ctx, New(version)()), notes: notes.Store{Command: processName(ctx, os.Getpid())}}
}

// served is a server that is configured with what its process knows of the CLI.
type served struct {
	rawvalue.Server
	command handover.Command
	notes   notes.Store
}

func (s *served) with(ctx context.Context) context.Context {
	return notes.WithStore(handover.WithCommand(ctx, s.command), s.notes)
}

// ConfigureProvider implements tfprotov6.ProviderServer.
func (s *served) ConfigureProvider(ctx context.Context, req *tfprotov6.ConfigureProviderRequest) (*tfprotov6.ConfigureProviderResponse, error) {
	return s.Server.ConfigureProvider(s.with(ctx), req)
}

// processName identifies a running process. Containers may have equal process IDs, but not host names.
// Windows reuses an ID within seconds, so there the name has the start time too. On Linux that time is
// derived from the uptime, and two processes may disagree about it.
func processName(ctx context.Context, pid int) string {
	host, _ := os.Hostname() // The process ID is enough on one machine.
	name := fmt.Sprint(host, "/", pid)
	if runtime.GOOS == "windows" {
		started, _ := processOf(pid).CreateTimeWithContext(ctx) // Without it, the ID has to do.
		return fmt.Sprint(name, "/", started)
	}
	return name
}

func processOf(pid int) *process.Process {
	return &process.Process{Pid: int32(pid)} //nolint:gosec // A process ID has 32 bits.
}

// inspect returns what it can find out about a process. The command line is read because the refresh before a
// destroy is an ordinary plan in every request, whose errors would block the destroy and whose warnings are lost.
func inspect(ctx context.Context, pid int) (found handover.Command) {
	cli := processOf(pid)
	args, err := cli.CmdlineSliceWithContext(ctx)
	if err != nil || len(args) == 0 {
		return found
	}
	destroys, isKnown := isDestroy(args[1:], os.Getenv)
	found.Destroys, found.StateFile = destroys, stateFileIn(args[1:], os.Getenv)
	found.PlansChanges = plansChanges(args[1:], os.Getenv)
	found.RefreshesMinimally = refreshesMinimally(args[1:], os.Getenv)
	found.GeneratesConfig = generatesConfig(args[1:], os.Getenv)
	found.PlanFile, found.OnlyPlans = planFileIn(args[1:], os.Getenv)
	if started, err := cli.CreateTimeWithContext(ctx); err == nil && isKnown {
		found.ID = fmt.Sprint(processName(ctx, pid), "/", started)
	}
	return found
}

// splitArguments returns the CLI's subcommand, and its options with those from the environment. The last one of a name counts.
func splitArguments(args []string, getenv func(string) string) (command string, flags []string) {
	at := slices.IndexFunc(args, func(arg string) bool { return !strings.HasPrefix(arg, "-") })
	if at < 0 {
		return "", nil
	}
	for _, variable := range []string{"TF_CLI_ARGS_" + args[at], "TF_CLI_ARGS"} {
		words, _ := shellwords.Parse(getenv(variable)) // The CLI uses the same library, and does not start if it fails.
		flags = append(flags, words...)
	}
	return args[at], append(flags, args[at+1:]...)
}

// stateFileIn returns the value of the option -state, or "".
func stateFileIn(args []string, getenv func(string) string) string {
	_, flags := splitArguments(args, getenv)
	return fileOption(flags, "-state")
}

// valuedOptions are the options of an apply whose value may be the next argument. That of any other is treated as a saved plan.
var valuedOptions = []string{
	"backup", "deprecation", "exclude", "exclude-file", "invoke", "json-into", "lock-timeout", "parallelism", "policies", "replace",
	"state", "state-out", "target", "target-file", "var", "var-file",
}

// planFileIn returns the path that a plan is saved to, or applied from.
func planFileIn(args []string, getenv func(string) string) (file string, onlyPlans bool) {
	command, flags := splitArguments(args, getenv)
	if onlyPlans = command == "plan"; onlyPlans {
		file = fileOption(flags, "-out")
	} else if command == "apply" {
		file = firstOperand(flags)
	}
	if absolute, err := filepath.Abs(file); file != "" && err == nil {
		file = absolute
	}
	return file, onlyPlans
}

// firstOperand returns the first argument that is neither an option nor its value, or "". Options may also follow it.
func firstOperand(flags []string) string {
	for i := 0; i < len(flags); i++ {
		if !strings.HasPrefix(flags[i], "-") {
			return flags[i]
		}
		if slices.Contains(valuedOptions, strings.TrimLeft(flags[i], "-")) {
			i++
		}
	}
	return ""
}

// fileOption returns the last value of an option, or "".
func fileOption(flags []string, option string) (file string) {
	for i, flag := range flags {
		name, value, hasValue := strings.Cut(flag, "=")
		if name != option && name != "-"+option {
			continue
		}
		if file = value; !hasValue && i+1 < len(flags) {
			file = flags[i+1]
		}
	}
	return file
}

// isDestroy reports whether the CLI's arguments ask for a destroy or its plan. That is known for the commands
// that plan at most once, and so not for `terraform test`.
func isDestroy(args []string, getenv func(string) string) (destroys, isKnown bool) {
	command, flags := splitArguments(args, getenv)
	if command != "plan" && command != "apply" {
		return command == "destroy", command == "destroy"
	}
	return isSwitchedOn(flags, "-destroy"), true
}

// plansChanges returns [handover.Command.PlansChanges].
func plansChanges(args []string, getenv func(string) string) bool {
	command, flags := splitArguments(args, getenv)
	plans := command == "plan" || (command == "apply" && firstOperand(flags) == "")
	hasOtherMode := isSwitchedOn(flags, "-destroy") || isSwitchedOn(flags, "-refresh-only") || fileOption(flags, "-invoke") != ""
	return plans && !hasOtherMode
}

// refreshesMinimally reports whether the CLI's arguments have -minimal-refresh.
func refreshesMinimally(args []string, getenv func(string) string) bool {
	_, flags := splitArguments(args, getenv)
	return isSwitchedOn(flags, "-minimal-refresh")
}

// generatesConfig reports whether the CLI's arguments have -generate-config-out.
func generatesConfig(args []string, getenv func(string) string) bool {
	_, flags := splitArguments(args, getenv)
	return fileOption(flags, "-generate-config-out") != ""
}

// isSwitchedOn returns the last value of a boolean option.
func isSwitchedOn(flags []string, option string) (isOn bool) {
	for _, flag := range flags {
		if name, value, hasValue := strings.Cut(flag, "="); name == option || name == "-"+option {
			isTrue, _ := strconv.ParseBool(value) // The CLI rejects any other value.
			isOn = isTrue || !hasValue
		}
	}
	return isOn
}
