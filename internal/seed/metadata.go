package seed

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"

	"go.yaml.in/yaml/v4"
)

// InstanceID derives an instance ID from the inputs that run once per instance, so that the others
// can change without cloud-init treating the guest as new. scope further distinguishes instances,
// such as by the guest's own ID, and may be empty. login is the optional login configuration,
// without the password: the ID is in the state, where it could be used to test guesses.
func InstanceID(scope string, f Files, login ...string) string {
	digest := sha256.New()
	for _, part := range append([]string{scope, f.UserData, f.VendorData}, login...) {
		_, _ = fmt.Fprintf(digest, "%d:", len(part))
		_, _ = io.WriteString(digest, part)
	}
	return "iid-" + hex.EncodeToString(digest.Sum(nil))[:16]
}

// MetaData renders the standard meta data. hostName may be empty. keys are public SSH keys for the
// default user.
func MetaData(instanceID, hostName string, keys ...string) (string, error) {
	return YAML(struct {
		InstanceID string   `yaml:"instance-id"`
		HostName   string   `yaml:"local-hostname,omitempty"`
		Keys       []string `yaml:"public-keys,omitempty"`
	}{instanceID, hostName, keys})
}

// Interface is the configuration of a network interface in the guest.
type Interface struct {
	// Name is the interface's name in the guest ("eth0"). MAC identifies it.
	Name, MAC string
	// Addresses are static, with prefix lengths. The gateways may be empty.
	Addresses          []string
	Gateway4, Gateway6 string
	// DHCP4 and DHCP6 enable DHCP. Auto6 accepts router advertisements.
	DHCP4, DHCP6, Auto6 bool
}

type netplan struct {
	Version   int                 `yaml:"version"`
	Ethernets map[string]ethernet `yaml:"ethernets"`
}

type ethernet struct {
	Match       map[string]string `yaml:"match"`
	SetName     string            `yaml:"set-name"`
	DHCP4       bool              `yaml:"dhcp4"`
	DHCP6       bool              `yaml:"dhcp6"`
	AcceptRA    *bool             `yaml:"accept-ra,omitempty"`
	Addresses   []string          `yaml:"addresses,omitempty"`
	Routes      []route           `yaml:"routes,omitempty"`
	Nameservers *nameservers      `yaml:"nameservers,omitempty"`
}

type route struct {
	To  string `yaml:"to"`
	Via string `yaml:"via"`
}

type nameservers struct {
	Addresses []string `yaml:"addresses,omitempty"`
	Search    []string `yaml:"search,omitempty"`
}

// NetworkConfig renders a version 2 network configuration. Interfaces are matched by MAC address
// and also named, because not every renderer keeps the kernel's name for an interface that is only
// matched.
func NetworkConfig(interfaces []Interface, servers, search []string) (string, error) {
	plan := netplan{Version: 2, Ethernets: map[string]ethernet{}}
	for _, each := range interfaces {
		e := ethernet{
			Match: map[string]string{"macaddress": each.MAC}, SetName: each.Name,
			DHCP4: each.DHCP4, DHCP6: each.DHCP6, Addresses: each.Addresses,
		}
		if each.Auto6 {
			e.AcceptRA = new(true)
		}
		// Older cloud-init versions do not support "default" as a route's destination.
		if each.Gateway4 != "" {
			e.Routes = append(e.Routes, route{"0.0.0.0/0", each.Gateway4})
		}
		if each.Gateway6 != "" {
			e.Routes = append(e.Routes, route{"::/0", each.Gateway6})
		}
		if len(servers)+len(search) > 0 {
			e.Nameservers = &nameservers{servers, search}
		}
		plan.Ethernets[each.Name] = e
	}
	return YAML(plan)
}

// YAML marshals a value, with map keys sorted.
func YAML(value any) (string, error) {
	text, err := yaml.Marshal(value)
	if err != nil {
		return "", fmt.Errorf("writing YAML: %w", err)
	}
	return string(text), nil
}
