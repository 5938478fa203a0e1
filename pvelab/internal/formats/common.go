package formats

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"time"
	_ "time/tzdata" // Zones are known wherever the lab runs.
)

// NodeNameRE matches the name of a node.
var NodeNameRE = regexp.MustCompile(`^[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?$`)

const dnsName = `([a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?\.)*[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?`

// registerCommonFormats registers the formats of PVE::JSONSchema.
func registerCommonFormats() {
	registerFormat("string", func(string) error { return nil })
	registerPattern("urlencoded", `[-%a-zA-Z0-9_.!~*'()]*`, "invalid urlencoded string: %s")
	registerPattern("pve-configid", `(?i)[a-z][a-z0-9_-]+`, "invalid configuration ID '%s'")
	for _, name := range []string{"pem-string", "pem-certificate-chain"} {
		registerPattern(name, `(?s).*-----BEGIN [A-Z0-9 ]+-----\r?\n.*-----END [A-Z0-9 ]+-----\s*`, "not a valid PEM-formatted string.")
	}
	registerPattern("graphite-path", `([a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?\.)*[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?`,
		"value does not look like a valid graphite path")
	registerPattern("pve-vmid", `[1-9][0-9]{2,8}`, "value does not look like a valid VM ID")
	registerPattern("pve-node", NodeNameRE.String(), "value does not look like a valid node name")
	registerPattern("pve-bridge-id", `[-_.\w]+`, "invalid bridge ID '%s'")
	registerPattern("pve-acme-domain", `[A-Za-z0-9][A-Za-z0-9_-]*(\.[A-Za-z0-9][A-Za-z0-9_-]*)+`, "value '%s' does not look like a valid domain name!")
	registerPattern("pve-acme-alias", `[A-Za-z0-9_][A-Za-z0-9_-]*(\.[A-Za-z0-9_][A-Za-z0-9_-]*)+`, "value '%s' does not look like a valid alias name!")
	registerPattern("dns-name", dnsName, "value does not look like a valid DNS name")
	registerPattern("pve-iface", `(?i)[a-z][a-z0-9_]{1,20}([:.]\d+)?`, "invalid network interface name '%s'")
	registerPattern("pve-tag", `(?i)[a-z0-9_][a-z0-9_\-+.]*`, "invalid characters in tag")
	registerPattern("pve-task-status-type", `(?i)ok|error|warning|unknown`, "invalid status '%s'")
	registerPattern("disk-size", diskSize, "value does not look like a valid disk size: %s")
	registerPattern("email", email, "value does not look like a valid email address")
	registerPattern("email-or-username", email+"|"+mailUser,
		"value does not look like a valid email address or user name")
	registerPattern("ldap-simple-attr", `[a-zA-Z0-9]+`, "value '%s' does not look like a simple ldap attribute name")
	registerPattern("mac-prefix", `(?i)[a-f0-9][02468ace](:[a-f0-9]{2}){0,5}:?`,
		"value is not a valid unicast MAC address prefix")
	registerFormat("pve-startup-order", checkStartup)
	registerFormat("pve-vlan-id-or-range", checkVLAN)
	registerPairs()
}

const (
	diskSize = `(\d+(\.\d+)?)([KMGT](iB)?)?`
	mailUser = `[\w+\-~]+(\.[\w+\-~]+)*`
	email    = mailUser + `@[a-zA-Z0-9-]+(\.[a-zA-Z0-9-]+)*`
)

var startupPartRE = regexp.MustCompile(`^((order=)?\d+|up=\d+|down=\d+)$`)

func checkStartup(value string) error {
	bad := errors.New("unable to parse startup options")
	if value == "" {
		return bad
	}
	for part := range strings.SplitSeq(value, ",") {
		if strings.TrimSpace(part) != "" && !startupPartRE.MatchString(part) {
			return bad
		}
	}
	return nil
}

var vlanRE = regexp.MustCompile(`^(\d+)(?:-(\d+))?$`)

func checkVLAN(value string) error {
	m := vlanRE.FindStringSubmatch(value)
	if m == nil {
		return valueError("invalid VLAN configuration '%s'", value)
	}
	for _, tag := range m[1:] {
		if n := number(tag); tag != "" && (n < 2 || n > 4094) {
			return valueError("invalid VLAN tag '%s'", tag)
		}
	}
	if m[2] != "" && number(m[1]) >= number(m[2]) {
		return valueError("VLAN range must go from lower to higher tag '%s'", value)
	}
	return nil
}

// registerPairs registers the formats for one "source:target" entry of a migration's mappings.
func registerPairs() {
	for name, of := range map[string]string{"storage-pair": "pve-storage-id", "bridge-pair": "pve-bridge-id"} {
		registerFormat(name, func(value string) error {
			if value == "1" {
				return nil
			}
			for _, id := range strings.SplitN(value, ":", 2) { //nolint:mnd // source and target.
				if err := formats[of](id); err != nil {
					return errors.New("entry '" + value + "' contains invalid ID - " + err.Error() + "\n")
				}
			}
			return nil
		})
	}
}

// formerTimezones are the best-known of the names that zone.tab has dropped, and that still name a zone.
var formerTimezones = strings.Fields("America/Buenos_Aires America/Godthab America/Indianapolis America/Montreal Asia/Calcutta " +
	"Asia/Istanbul Asia/Katmandu Asia/Rangoon Asia/Saigon Asia/Tel_Aviv Australia/Canberra Europe/Belfast Europe/Kiev")

// checkTimezone accepts the places in zone.tab, which has no aliases such as Etc/UTC or US/Eastern.
func checkTimezone(value string) error {
	area, _, _ := strings.Cut(value, "/")
	areas := strings.Fields("Africa America Antarctica Arctic Asia Atlantic Australia Europe Indian Pacific")
	_, unknown := time.LoadLocation(value)
	isListed := unknown == nil && slices.Contains(areas, area) && !slices.Contains(formerTimezones, value)
	if value == "host" || value == "UTC" || isListed {
		return nil
	}
	return valueError("invalid time zone '%s'", value)
}
