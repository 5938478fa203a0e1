package formats

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"terraform-provider-proxmox/pvelab/internal/pveroles"
)

const (
	realmName = `[A-Za-z][A-Za-z0-9.\-_]+`
	groupName = `[A-Za-z0-9.\-_]+`
	poolPart  = `[A-Za-z0-9.\-_]+`
	// Length limits of user@realm.
	minUserName, maxUserName = 3, 64
	// maxPoolDepth is the maximum nesting depth of pools.
	maxPoolDepth = 3
)

// registerAccessFormats registers the formats of pve-access-control.
func registerAccessFormats() {
	registerPattern("pve-realm", realmName, "value does not look like a valid realm")
	registerPattern("pve-groupid", groupName, "group name '%s' contains invalid characters")
	registerPattern("pve-roleid", groupName, "role name '%s' contains invalid characters")
	registerPattern("pve-tokenid", `[^\s:/]+@`+realmName+`!`+realmName, "value '%s' does not look like a valid token ID")
	registerFormat("pve-userid", CheckUserID)
	registerFormat("pve-poolid", checkPoolID)
	registerPrivileges("pve-priv", true)
	registerPrivileges("pve-priv"+OlderSuffix, false)
}

var userIDRE = regexp.MustCompile(`^[^\s:/]+@` + realmName + `$`)

// CheckUserID checks a user@realm.
func CheckUserID(value string) error {
	switch n := utf8.RuneCountInString(value); {
	case n < minUserName:
		return valueError("user name '%s' is too short", value)
	case n > maxUserName:
		return fmt.Errorf("user name '%s' is too long (%d > %d)", value, n, maxUserName)
	case !userIDRE.MatchString(value):
		return valueError("value '%s' does not look like a valid user name", value)
	}
	return nil
}

var poolIDRE = regexp.MustCompile(`^` + poolPart + `(/` + poolPart + `){0,2}$`)

func checkPoolID(value string) error {
	if len(strings.Split(strings.TrimRight(value, "/"), "/")) > maxPoolDepth {
		return valueError("pool name '%s' nested too deeply (max levels = 3)", value)
	}
	if !poolIDRE.MatchString(value) {
		return valueError("pool name '%s' contains invalid characters", value)
	}
	return nil
}

func registerPrivileges(name string, agentPrivileges bool) {
	known := pveroles.Builtin(agentPrivileges)["Administrator"]
	check := func(value string) error {
		if known[value] {
			return nil
		}
		return valueError("invalid privilege '%s'", value)
	}
	registerFormat(name, check)
	if strings.HasSuffix(name, OlderSuffix) {
		registerFormat("pve-priv-list"+OlderSuffix, func(value string) error {
			var errs []error
			for _, p := range SplitList(value) {
				errs = append(errs, check(p))
			}
			return firstError(errs)
		})
	}
}

func firstError(errs []error) error {
	for _, err := range errs {
		if err != nil {
			return errors.New(err.Error())
		}
	}
	return nil
}
