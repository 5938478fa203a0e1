package provider

import (
	"fmt"
	"os"
	"slices"
	"strings"
)

// command is what the CLI is known to do, which the protocol does not tell. The zero value knows nothing.
type command struct {
	// destroys is set for a destroy or its plan. Terraform then refreshes with an ordinary plan, which is never applied.
	destroys bool
	// isOrdinary is set for any other plan or apply.
	isOrdinary bool
	// appliesSavedPlan is set for the apply of a plan file.
	appliesSavedPlan bool
}

// commandOf returns the command of the CLI with a process ID. Only Linux shows it.
func commandOf(pid int) command {
	line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	if err != nil {
		return command{}
	}
	return parseCommand(strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00")[1:], os.Getenv)
}

// parseCommand reads the CLI's arguments, to which the environment may add flags.
func parseCommand(args []string, getenv func(string) string) command {
	at := slices.IndexFunc(args, func(arg string) bool { return !strings.HasPrefix(arg, "-") })
	if at < 0 {
		return command{}
	}
	name, rest := args[at], args[at+1:]
	flags := slices.Concat(args, []string{getenv("TF_CLI_ARGS"), getenv("TF_CLI_ARGS_" + name)})
	mayDestroy := strings.Contains(strings.Join(flags, " "), "-destroy")
	return command{
		destroys:         name == "destroy" || slices.Contains(args, "-destroy"),
		isOrdinary:       (name == "plan" || name == "apply") && !mayDestroy,
		appliesSavedPlan: name == "apply" && endsWithFile(rest),
	}
}

// switches are the flags of apply that are known to take no value.
var switches = []string{"auto-approve", "compact-warnings", "concise", "json", "no-color"}

// endsWithFile reports whether the last argument is certainly neither a flag nor a flag's value.
func endsWithFile(args []string) bool {
	var isFile, isValueNext bool
	for _, arg := range args {
		isFlag := strings.HasPrefix(arg, "-")
		isFile = !isFlag && !isValueNext
		isValueNext = isFlag && !strings.Contains(arg, "=") && !slices.Contains(switches, strings.TrimLeft(arg, "-"))
	}
	return isFile
}
