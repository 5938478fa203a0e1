// Package functions implements the provider's functions, which turn values in Proxmox VE's
// notation into those of the resources' attributes. pveconvert writes calls of them, and computes a
// call with constant arguments with the same code.
//
// An empty text means "not set", and its result is nil. No error quotes a value, which may be secret.
package functions

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"terraform-provider-proxmox/internal/lazyregexp"
)

var sizePattern = lazyregexp.New(`^([0-9]+(?:\.[0-9]+)?) ?(?:([KMGT])(?:I?B)?)?$`)

// GiB returns a size such as "512M" in GiB.
func GiB(size string) (*float64, error) {
	if size == "" {
		return nil, nil
	}
	match := sizePattern.FindStringSubmatch(strings.ToUpper(strings.TrimSpace(size)))
	if match == nil {
		return nil, errors.New(`the size must be a number of GiB, or a number with the unit K, M, G or T, such as "512M"`)
	}
	number, _ := strconv.ParseFloat(match[1], 64) // It is infinite if it is out of range.
	number = math.Ldexp(number, map[string]int{"K": -20, "M": -10, "T": 10}[match[2]])
	if math.IsInf(number, 0) {
		return nil, errors.New("the size is too large")
	}
	return &number, nil
}

// SplitList returns the items of a list that is separated by semicolons, commas or white space.
func SplitList(list string) ([]string, error) {
	if list == "" {
		return nil, nil
	}
	return append([]string{}, strings.FieldsFunc(list, func(r rune) bool { return r == ';' || r == ',' || unicode.IsSpace(r) })...), nil
}

// IP is the value of an attribute ipv4 or ipv6.
type IP struct {
	Method  *string `tfsdk:"method" cty:"method"`
	Address *string `tfsdk:"address" cty:"address"`
	Gateway *string `tfsdk:"gateway" cty:"gateway"`
}

// VMIP returns a VM's setting for an address, or for the name of a method.
func VMIP(address, gateway string) *IP {
	switch address {
	case "":
		return nil
	case "dhcp", "auto":
		return &IP{Method: &address}
	}
	return &IP{Address: &address, Gateway: orNil(gateway)}
}

// ContainerIP is VMIP for a container, which can have a gateway beside DHCP.
func ContainerIP(address, gateway string) *IP {
	switch address {
	case "dhcp":
		return &IP{Method: &address, Gateway: orNil(gateway)}
	case "manual":
		return &IP{Method: &address}
	}
	return VMIP(address, gateway)
}

// Interface is an element of cloud_init.interfaces.
type Interface struct {
	IPv4 *IP `tfsdk:"ipv4" cty:"ipv4"`
	IPv6 *IP `tfsdk:"ipv6" cty:"ipv6"`
}

// IPConfig parses "ip=…,gw=…,ip6=…,gw6=…".
func IPConfig(text string) (*Interface, error) {
	values, err := properties(text, "", "ip", "gw", "ip6", "gw6")
	if values == nil {
		return nil, err
	}
	return &Interface{IPv4: VMIP(values["ip"], values["gw"]), IPv6: VMIP(values["ip6"], values["gw6"])}, nil
}

// Snippets is the value of cloud_init.custom.
type Snippets struct {
	User    *string `tfsdk:"user" cty:"user"`
	Vendor  *string `tfsdk:"vendor" cty:"vendor"`
	Network *string `tfsdk:"network" cty:"network"`
	Meta    *string `tfsdk:"meta" cty:"meta"`
}

// CICustom parses "user=…,vendor=…,network=…,meta=…".
func CICustom(text string) (*Snippets, error) {
	values, err := properties(text, "", "user", "vendor", "network", "meta")
	if values == nil {
		return nil, err
	}
	return &Snippets{User: orNil(values["user"]), Vendor: orNil(values["vendor"]), Network: orNil(values["network"]), Meta: orNil(values["meta"])}, nil
}

// Order is the value of a guest's startup.
type Order struct {
	Order *int64 `tfsdk:"order" cty:"order"`
	Up    *int64 `tfsdk:"up_seconds" cty:"up_seconds"`
	Down  *int64 `tfsdk:"down_seconds" cty:"down_seconds"`
}

// Startup parses "order=…,up=…,down=…". The order may be "any", and may lack its key.
func Startup(text string) (*Order, error) {
	values, err := properties(text, "order", "order", "up", "down")
	if values == nil {
		return nil, err
	}
	if values["order"] == "any" {
		delete(values, "order")
	}
	numbers := map[string]*int64{}
	for _, key := range []string{"order", "up", "down"} {
		if values[key] == "" {
			continue
		}
		number, err := strconv.ParseInt(values[key], 10, 64)
		if err != nil || number < 0 {
			return nil, fmt.Errorf("%s must be a whole number that is not negative", key)
		}
		numbers[key] = &number
	}
	return &Order{Order: numbers["order"], Up: numbers["up"], Down: numbers["down"]}, nil
}

// properties splits "key=value,…". A value without a key belongs to defaultKey.
func properties(text, defaultKey string, keys ...string) (map[string]string, error) {
	if text == "" {
		return nil, nil
	}
	values := map[string]string{}
	for i, part := range strings.Split(text, ",") {
		key, value, named := strings.Cut(part, "=")
		if !named {
			key, value = defaultKey, key
		}
		key, value = strings.TrimSpace(key), strings.TrimSpace(value)
		switch {
		case !named && value == "":
		case !slices.Contains(keys, key):
			return nil, fmt.Errorf("part %d must be key=value with one of the keys %s", i+1, strings.Join(keys, ", "))
		case values[key] != "":
			return nil, fmt.Errorf("the key %s occurs twice", key)
		default:
			values[key] = value
		}
	}
	return values, nil
}

func orNil(text string) *string {
	if text == "" {
		return nil
	}
	return &text
}
