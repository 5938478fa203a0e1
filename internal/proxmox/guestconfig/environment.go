package guestconfig

import (
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// EnvironmentKey has a container's variables, with NULs between them.
const EnvironmentKey = "env"

var acceptedVariable = lazyregexp.New(`^[\w\pL]+=`)

// Variables returns the NAME=value items in a value of [EnvironmentKey].
func Variables(value string) []string {
	return strings.FieldsFunc(value, func(r rune) bool { return r == 0 })
}

// LockedEnvironmentError reports variables that PVE has copied from an OCI image, and that its API rejects. The API
// takes all variables in one value, so it can change none of the others without deleting these.
type LockedEnvironmentError struct{ Names []string }

func (e *LockedEnvironmentError) Error() string {
	return fmt.Sprintf("environment cannot be changed beside %s of the container's image: the Proxmox VE API writes all variables at once, and accepts only "+
		"letters, digits and underscores in a name. Remove environment, or take its edit back. Set the variables in the image instead, or, "+
		`if the image has /usr/bin/env, with entrypoint = "/usr/bin/env NAME=value COMMAND"`, strings.Join(e.Names, ", "))
}

// CheckEnvironment returns a [LockedEnvironmentError] if the API rejects a value of [EnvironmentKey].
func CheckEnvironment(value string) error {
	var names []string
	for _, variable := range Variables(value) {
		if name, _, _ := strings.Cut(variable, "="); !acceptedVariable.MatchString(variable) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return &LockedEnvironmentError{names}
}

// CheckAddedVariables is [CheckEnvironment] for a value that has to get some variables. It needs no write if it has them.
func CheckAddedVariables(value string, wanted []string) error {
	has := Variables(value)
	if !slices.ContainsFunc(wanted, func(variable string) bool { return !slices.Contains(has, variable) }) {
		return nil
	}
	return CheckEnvironment(value)
}
