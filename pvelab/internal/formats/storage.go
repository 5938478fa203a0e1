package formats

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// Content is the format of a storage's content type.
const Content = "pve-storage-content"

// registerStorageFormats registers the formats of pve-storage, backups, replication and HA.
func registerStorageFormats() {
	registerID("pve-storage-id", "storage")
	registerID("acme-plugin-id", "ACME plugin")
	registerPattern("pve-storage-path", `/[^;()]+.*`, "value does not look like a valid absolute path")
	registerPattern(Content+OlderSuffix, `images|rootdir|vztmpl|iso|backup|snippets|import|none`, "invalid content type '%s'")
	registerPattern(Content, `images|rootdir|vm-vol|vm-state|ct-vol|vztmpl|iso|backup|snippets|import|none`, "invalid content type '%s'")
	registerPattern("pve-storage-options", `\S+`, "invalid options '%s'")
	registerPattern("pve-storage-vgname", `(?i)[a-z0-9][a-z0-9\-_.]*[a-z0-9]`, "lvm name '%s' contains illegal characters")
	registerPattern("pve-storage-zfs-blocksize", `(?i)[1-9]\d*[km]?`,
		"invalid ZFS blocksize format '%s'. Use a positive number (no leading zeros) with an optional 'k' or 'm' suffix.")
	registerPattern("pve-volume-id", `(?i)[a-z][a-z0-9\-_.]*[a-z0-9]:.+`, "unable to parse volume ID '%s'")
	registerFormat("pve-storage-server", func(v string) error {
		if isIP(v) || formats["dns-name"](v) == nil {
			return nil
		}
		return errors.New("value does not look like a valid server name or IP address")
	})
	registerFormat("pve-storage-portal-dns", func(v string) error {
		if isIP(v) || portalRE.MatchString(v) {
			return nil
		}
		return errors.New("value does not look like a valid portal address")
	})
	registerPattern("pve-storage-nvme-portal", `(\d+(\.\d+){3}|\[[0-9a-fA-F:.]+\])(:\d+)?`,
		"value is not an IPv4 address or a bracketed IPv6 address with optional port")
	registerPattern("pve-dir-override", `[a-z]+=[^.]*(\.?[^.]+)+`, "invalid override '%s'")
	registerFormat("pve-replication-job-id", checkReplicationID)
	registerFormat("pve-day-of-week", checkWeekday)
	registerFormat("pve-calendar-event", checkCalendarEvent)
	registerPattern("pve-ha-resource-id", `[a-z]+:\S+`, "value does not look like a valid ha resource id")
	registerPattern("pve-ha-resource-or-vm-id", `[a-z]+:\S+|\d+`, "value does not look like a valid ha resource id")
	registerPattern("pve-ha-group-node", `(?i)[a-z0-9]([a-z0-9-]*[a-z0-9])?(:\d+)?`, "value does not look like a valid ha group node")
	registerPattern("pve-ha-node", `(?i)[a-z0-9]([a-z0-9-]*[a-z0-9])?(:\d+)?`, "value does not look like a valid ha node")
	registerPattern("pve-storage-path-in-property-string", `/[^;,=()]+.*`,
		"Value does not look like a valid absolute path. These symbols are currently not allowed in path: ;,=()")
	propertyChecks["prune-backups"] = checkPrune
	propertyChecks["backup-fleecing"] = checkFleecing
}

var (
	idRE      = regexp.MustCompile(`(?i)^[a-z][a-z0-9\-_.]*[a-z0-9]$`)
	portalRE  = regexp.MustCompile(`^(` + dnsName + `|\[[0-9a-fA-F:]+\])(:\d+)?$`)
	jobRE     = regexp.MustCompile(`^(\d+)-\d+$`)
	weekdayRE = regexp.MustCompile(`(?i)^((mon|tue|wed|thu|fri|sat|sun)(-(mon|tue|wed|thu|fri|sat|sun))?|[0-7]|\*)$`)
)

// minVMID is the lowest valid VMID.
const minVMID = 100

func registerID(name, what string) {
	registerFormat(name, func(value string) error {
		if len(value) < 2 {
			return fmt.Errorf("%s ID '%s' cannot be shorter than 2 characters", what, value)
		}
		if !idRE.MatchString(value) {
			return fmt.Errorf("%s ID '%s' contains illegal characters", what, value)
		}
		return nil
	})
}

func checkReplicationID(value string) error {
	m := jobRE.FindStringSubmatch(value)
	if m == nil {
		return valueError("invalid replication job id '%s'", value)
	}
	if number(m[1]) < minVMID {
		return valueError("invalid replication job id '%s' (guest IDs < 100 are reserved)", value)
	}
	return nil
}

func checkWeekday(value string) error {
	if weekdayRE.MatchString(value) {
		return nil
	}
	return valueError("unable to parse day of week '%s'", value)
}

func checkPrune(kept map[string]string) error {
	if kept["keep-all"] != "1" {
		return nil
	}
	for k, v := range kept {
		if strings.HasPrefix(k, "keep-") && k != "keep-all" && v != "0" {
			return valueError("keep-all cannot be set together with other options.", "")
		}
	}
	return nil
}

func checkFleecing(f map[string]string) error {
	if f["enabled"] == "1" && f["storage"] == "" {
		return errors.New("'storage' parameter is required when 'enabled' is set")
	}
	return nil
}
