package cluster

import (
	"net/netip"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-validators/setvalidator"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/framework"
	"terraform-provider-proxmox/internal/framework/objects"
	"terraform-provider-proxmox/internal/framework/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// theCluster identifies what there is once.
var theCluster = types.StringValue("cluster")

var clusterOptions = objects.Kind{
	Name: "cluster_options", Noun: "options of the", ID: "{id}",
	Doc: "Options of the whole cluster (Datacenter, Options). They are always there: only what is configured here is looked at and changed. " +
		"What is no longer configured returns to PVE's default, and so does all that was when the resource is destroyed. Several resources may have different ones.",
	Sections: []objects.Section{{Path: "/cluster/options"}},
	Seen: func(options proxmox.Object) {
		options.Properties()
		options["registered-tags"] = strings.ReplaceAll(options["registered-tags"], "\n", ";")
	},
	Settings: settings.Group{
		Arrange: func(_, planned, _ map[string]attr.Value) { planned["id"] = theCluster },
		Settings: []settings.Setting{
			{Name: "id", Key: "id", Place: settings.Whole{}, Source: settings.Reported, Absent: theCluster, Form: settings.Text{}, Doc: "Always `cluster`."},
			option("console", settings.Choice("vv", "html5", "xtermjs"), "The console that opens by default."),
			option("description", formatted(settings.NotZero, settings.AtMost(64<<10)), "The notes of the cluster."),
			option("email_from", formatted(settings.OneLine|settings.ASCII, mailAddress), "The sender of PVE's mails."),
			option("http_proxy", formatted(settings.OneLine|settings.Bytes, settings.Matching(`http://.*`, "a URL that begins with http://")), "The proxy that PVE loads updates and images through, such as `http://proxy.example.com:3128`."),
			option("keyboard", formatted(settings.OneLine, settings.Matching(`[a-z]{2}(-[a-z]{2})?`, `a layout such as "de" or "en-us"`)), "The keyboard of VMs in the console, such as `de` or `en-us`."),
			option("language", formatted(settings.OneLine, settings.Matching(`[a-z]{2,3}(_[A-Z]{2})?`, `a language such as "de" or "pt_BR"`)), "The language of the web interface."),
			option("mac_prefix", settings.Text{Stored: settings.NotEmpty, Fold: strings.ToUpper, Formats: []settings.Format{macPrefix}}, "What new MAC addresses begin with. PVE's default is `BC:24:11`."),
			option("max_workers", settings.Integer{Least: 1}, "How many guests are migrated or stopped at once when a node is."),
			{
				Name: "registered_tags", Key: "registered-tags", Place: settings.Whole{}, Form: settings.TextSet{Spelling: settings.TagList, Validators: []validator.Set{setvalidator.ValueStringsAre(framework.Tag())}},
				Doc: "Tags that only those may give to guests who may change these options.",
			},
		},
		Groups: []*settings.Group{
			{Name: "migration", Doc: "How guests are migrated.", Settings: transport("migration", "")},
			{Name: "replication", Doc: "How volumes are replicated, from PVE 9 on.", Settings: transport("replication", "9.0")},
			{Name: "next_id", Doc: "Where PVE looks for the id of a new guest. This provider looks in its own `vmid_range`.", Settings: []settings.Setting{
				property("next-id", "lower", settings.Integer{Least: framework.MinVMID}, "The lowest id. PVE's default is 100."),
				property("next-id", "upper", settings.Integer{Least: framework.MinVMID}, "The id before which it ends. PVE's default is 1000000."),
			}},
			{Name: "ha", Doc: "The HA manager.", Settings: []settings.Setting{
				property("ha", "shutdown_policy", settings.Choice("freeze", "failover", "conditional", "migrate"), "What becomes of guests under HA when their node is shut down. PVE's default is `conditional`."),
			}},
			{Name: "crs", Doc: "How the HA manager chooses nodes.", Settings: []settings.Setting{
				property("crs", "ha", settings.Choice("basic", "static", "dynamic"), "By what: the number of guests (`basic`, PVE's default), what is configured for them (`static`), or what they use (`dynamic`, from PVE 9 on)."),
				property("crs", "ha-rebalance-on-start", settings.Boolean{}, "Whether it chooses anew when a guest starts."),
			}},
			{Name: "bandwidth_kib", Doc: "How much is copied in a second at most, in KiB.", Settings: []settings.Setting{
				property("bwlimit", "default", settings.Number{}, "Where nothing else is said."), property("bwlimit", "clone", settings.Number{}, "Clones of volumes."),
				property("bwlimit", "migration", settings.Number{}, "Migrations."), property("bwlimit", "move", settings.Number{}, "Volumes that move to another storage."),
				property("bwlimit", "restore", settings.Number{}, "Backups that are restored."),
			}},
			{Name: "tag_style", Doc: "How tags are shown.", Settings: []settings.Setting{
				property("tag-style", "shape", settings.Choice("full", "circle", "dense", "none"), "Their shape in the tree."),
				property("tag-style", "ordering", settings.Choice("config", "alphabetical"), "Their order."),
				property("tag-style", "case-sensitive", settings.Boolean{}, "Whether tags differ by case."),
				property("tag-style", "color-map", settings.TextSet{Spelling: settings.SemicolonList.As(settings.OneLine, tagColors)}, "Their colours, each as the tag, the background and maybe the text: `prod:ff0000:ffffff`."),
			}},
			{Name: "user_tag_access", Doc: "Which tags users may give who may not change these options.", Settings: []settings.Setting{
				property("user-tag-access", "user-allow", settings.Choice("none", "list", "existing", "free"), "Any (`free`, PVE's default), those that are there (`existing`) or in the list, those in the `list`, or `none`."),
				property("user-tag-access", "user-allow-list", settings.TextSet{Spelling: settings.SemicolonList.As(settings.OneLine, plainTag)}, "The list."),
			}},
			{Name: "webauthn", Doc: "The second factor by WebAuthn.", Settings: []settings.Setting{
				property("webauthn", "rp", formatted(settings.OneLine|settings.Latin1), "The relying party: a name that is shown."),
				property("webauthn", "origin", formatted(settings.OneLine|settings.Latin1), "The URL that users open."),
				property("webauthn", "id", formatted(settings.OneLine|settings.Latin1), "The domain in that. Another one makes all keys useless."),
				property("webauthn", "allow-subdomains", settings.Boolean{}, "Whether domains within it are fine. PVE's default is `true`."),
			}},
		},
	},
}

var (
	macPrefix   = settings.Matching(`(?i)[a-f0-9][02468ace](:[a-f0-9]{2}){0,5}:?`, `the beginning of a unicast MAC address, such as "BC:24:11"`)
	plainTag    = settings.Matching(`\w[\w+.-]*`, "a set of tags: ASCII letters, digits and _, and after the first character also -, + and .")
	tagColors   = settings.Matching(`\w[\w+.-]*(:[0-9A-Fa-f]{6}){1,2}`, `a set of tags with their colours, such as "prod:ff0000" or "prod:ff0000:ffffff"`)
	sendingCIDR = settings.Accepting(func(text string) bool {
		_, err := netip.ParsePrefix(text)
		return err == nil
	}, `a network such as "10.0.0.0/24"`)
)

// option is a key of the options.
func option(key string, form settings.Form, doc string) settings.Setting {
	return settings.Setting{Name: key, Key: key, Place: settings.Whole{}, Form: form, Doc: doc}
}

// property is one in the property string of a key.
func property(key, name string, form settings.Form, doc string) settings.Setting {
	return settings.Setting{Name: strings.ReplaceAll(name, "-", "_"), Key: key, Place: settings.Prop{Name: name}, Form: form, Doc: doc}
}

// transport is how nodes send each other volumes and memory. The network is first: the type
// that PVE wants beside it is the one that is left out where both go.
func transport(key, since string) []settings.Setting {
	typ := settings.Prop{Name: "type", Off: "secure"}
	return []settings.Setting{
		{
			Name: "network", Key: key, Place: sendingNetwork{settings.Prop{Name: "network", Head: &typ}}, Form: formatted(settings.OneLine, sendingCIDR), Since: since,
			Doc: "The network that it takes, such as `10.0.0.0/24`.",
		},
		{Name: "type", Key: key, Place: typ, Since: since, Form: settings.Choice("secure", "insecure"), Doc: "`secure`, PVE's default, by SSH, or `insecure`, which is faster and can be read on its way."},
	}
}

// sendingNetwork is the place of the network. With it goes the type that stands there for its
// sake alone.
type sendingNetwork struct{ settings.Prop }

// Drop takes the network out.
func (p sendingNetwork) Drop(value string) (string, error) {
	rest, err := p.Prop.Drop(value)
	if rest == p.Head.Name+"="+p.Head.Off {
		return "", err
	}
	return rest, err
}
