package node

import (
	"context"
	"net/http"
	"net/netip"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-validators/listvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/setvalidator"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

var nodeSettings = objects.Kind{
	Name: "node_settings", Noun: "settings of node", ID: "{node}",
	Doc: "Manages the DNS settings, time zone, `/etc/hosts` entries and options of a node.\n\nOnly the configured settings are read and changed. " +
		"Removing a setting from the configuration resets it to the default of Proxmox VE; DNS settings and the time zone have no default, and stay as they are. " +
		"A destroy does the same. Set each setting in one resource only, as with [`proxmox_cluster_options`](cluster_options.md). " +
		"An apply that fails restores the settings that it has changed.",
	DataSourceDoc: "Reads the DNS settings, time zone and options of a node, and the `/etc/hosts` entries that the resource of the same name wrote.",
	Sections: []objects.Section{
		{Path: "/nodes/{node}/dns", Keys: []string{"search", "dns"}},
		{Path: "/nodes/{node}/time", Keys: []string{"timezone"}},
		{Path: hostsPath, Method: http.MethodPost, Keys: []string{"data"}},
		{Path: "/nodes/{node}/config", Keys: []string{"description", "wakeonlan", "startall-onboot-delay", "ballooning-target"}},
	},
	Scopes: map[string]string{"node": "node"}, Decode: decodeNode, Encode: encodeNode, Inspect: recordHosts, Adjust: warnOfShadowedHosts, Check: checkDNS,
	Settings: settings.Group{
		Settings: []settings.Setting{
			{
				Name: "node", Key: "node", Place: settings.Whole{}, Source: settings.Required, Fixed: true,
				Form: settings.Text{Validators: []validator.String{validators.NodeName()}}, Doc: "The node's name.",
			},
			{
				Name: "timezone", Key: "timezone", Place: settings.Whole{}, Policy: settings.Keep, Doc: "The time zone, such as `Europe/Berlin`.",
				Form: rows.Formatted(settings.OneLine|settings.NotEmpty, settings.TimeZone),
			},
			{
				Name: "hosts", Key: "data", Place: hostsBlock{}, Form: settings.TextSet{Spelling: hostLines, Validators: []validator.Set{setvalidator.ValueStringsAre(hostLine)}},
				AlwaysSent: true,
				Doc:        "Lines for `/etc/hosts`, each an address and its names: `192.0.2.10 nas.example.com nas`. They are written between the comments `# BEGIN terraform` and `# END terraform`, and other lines are left alone. An earlier line with the same name takes precedence, and every plan warns of that.",
			},
		},
		Groups: []*settings.Group{
			{Name: "dns", Doc: "The node's DNS settings.", Settings: []settings.Setting{
				{
					Name: "servers", Key: "dns", Place: settings.Whole{}, Policy: settings.Keep, Doc: "The addresses of up to three DNS servers, in order of preference.",
					Form:       settings.TextList{Spelling: settings.BlankList, Validators: []validator.List{listvalidator.SizeBetween(1, 3), listvalidator.UniqueValues(), listvalidator.ValueStringsAre(validators.IP())}},
					AlwaysSent: true,
				},
				{Name: "search_domain", Key: "search", Place: settings.Whole{}, AlwaysSent: true, Policy: settings.Keep, Form: settings.Text{Validators: []validator.String{validators.DNSNames()}}, Doc: "The DNS search domain. Since Proxmox VE 9.3, it can be several, separated by spaces. Guests inherit only the first."},
			}},
			{Name: "options", Doc: "The node's options (System > Options).", Settings: []settings.Setting{
				{Name: "description", Key: "description", Place: settings.Whole{}, Form: rows.Formatted(settings.NotZero, settings.AtMost(64<<10)), Doc: "The node's notes."},
				{
					Name: "wake_on_lan_mac", Key: "wakeonlan", Place: settings.Prop{Name: "mac", Bare: true, Essential: true}, Doc: "The MAC address for Wake-on-LAN.",
					Form: settings.Text{Fold: strings.ToUpper, Validators: []validator.String{validators.MAC()}},
				},
				{
					Name: "start_delay_seconds", Key: "startall-onboot-delay", Place: settings.Whole{}, Form: settings.Integer{Most: 300},
					Doc: "The delay after the node boots before it starts guests. Defaults to `0`.",
				},
				{
					Name: "ballooning_target_percent", Key: "ballooning-target", Place: settings.Whole{}, Form: settings.Integer{Most: 100},
					Doc: "The node's memory usage, in percent, above which ballooning reclaims memory from VMs. Defaults to `80`.",
				},
			}},
		},
	},
}

// decodeNode joins the DNS servers, which PVE returns under separate keys.
func decodeNode(response proxmox.Object) {
	response["dns"] = strings.TrimSpace(response["dns1"] + " " + response["dns2"] + " " + response["dns3"])
}

// encodeNode splits the DNS servers into their keys.
func encodeNode(_ context.Context, req objects.Request) error {
	for i, server := range strings.Fields(req.Params.Get("dns")) {
		req.Params.Set("dns"+strconv.Itoa(i+1), server)
	}
	req.Params.Del("dns")
	return nil
}

var (
	hostLine = validators.RegexMatches(lazyregexp.New(`^[0-9a-fA-F.:]+(\s+[A-Za-z0-9.-]+)+$`), `must be an address and its names, such as "192.0.2.10 nas.example.com nas"`)
	// hostLines are lines of /etc/hosts.
	hostLines = settings.ListSpelling{
		Stored: settings.OneLine,
		Formats: []settings.Format{settings.Accepting(func(line string) bool {
			address, _, _ := strings.Cut(strings.Join(strings.Fields(line), " "), " ")
			_, err := netip.ParseAddr(address)
			return err == nil
		}, "a set of lines that begin with an IP address")},
		Split: func(text string) ([]string, error) {
			return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' }), nil
		},
		Join: func(lines []string) string { return strings.Join(lines, "\n") },
		Fold: func(line string) string { return strings.Join(strings.Fields(line), " ") },
	}
)

// hostsBlock is the provider's block in /etc/hosts, between two marker comments.
type hostsBlock struct{}

const hostsBegin, hostsEnd = "# BEGIN terraform\n", "# END terraform\n"

// cut splits the file around the block. Without a block, the whole file is returned as before.
func (hostsBlock) cut(file string) (before, own, after string) {
	end := strings.LastIndex(file, hostsEnd)
	begin := strings.LastIndex(file[:max(end, 0)], hostsBegin)
	if begin < 0 {
		return file, "", ""
	}
	return file[:begin], file[begin+len(hostsBegin) : end], file[end+len(hostsEnd):]
}

// Get returns the lines of the block.
func (p hostsBlock) Get(file string) (string, bool) {
	_, own, _ := p.cut(file)
	return own, strings.TrimSpace(own) != ""
}

// Put replaces the lines of the block.
func (p hostsBlock) Put(file, lines string) (string, error) {
	before, _, after := p.cut(file)
	if before != "" && !strings.HasSuffix(before, "\n") {
		before += "\n"
	}
	return before + hostsBegin + lines + "\n" + hostsEnd + after, nil
}

// Drop removes the block.
func (p hostsBlock) Drop(file string) (string, error) {
	before, _, after := p.cut(file)
	return before + after, nil
}

// Properties returns nil: the file is no property string.
func (hostsBlock) Properties() []string { return nil }
