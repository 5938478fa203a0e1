package seedconfig

import (
	"slices"

	"github.com/hashicorp/terraform-plugin-framework-validators/dynamicvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/int64validator"
	"github.com/hashicorp/terraform-plugin-framework-validators/listvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/mapvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/seed"
	"terraform-provider-proxmox/internal/tfbase/computed"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// Form holds the options in which the schema of a seed's attributes differs between the resources that build seed
// images.
type Form struct {
	// OfGuest is set if the seed belongs to one guest. Interfaces are then keyed by its network
	// devices, whose MAC addresses are known.
	OfGuest bool
	// HostName is the sentence in the description of host_name that explains its default.
	HostName string
	// withoutNames omits the attribute "name" from each entry of the map "interfaces".
	withoutNames bool
}

// Attributes returns the schema attributes of a seed.
func (f Form) Attributes() map[string]schema.Attribute {
	attributes := map[string]schema.Attribute{
		"storage": schema.StringAttribute{
			Required: true, Validators: []validator.String{validators.StorageName()},
			MarkdownDescription: "The storage for the image, which must allow the content type `iso`. Deleting an image requires " +
				"Datastore.Allocate, which allows deleting everything on the storage, so use a separate storage for seeds.",
		},
		"instance_id": schema.StringAttribute{
			Optional: true, Computed: true, Validators: []validator.String{stringvalidator.LengthBetween(1, 64)},
			MarkdownDescription: "The cloud-init instance id. When it changes, cloud-init runs the user data again at the next boot as " +
				"on a new machine, and generates new SSH host keys. Defaults to a value derived from the user data, the vendor " +
				"data, `user` and `password_wo_version`. While it is constant, no new user or password reaches the guest.",
		},
		"host_name": schema.StringAttribute{
			Optional: true, Validators: []validator.String{validators.DNSName()},
			MarkdownDescription: "The guest's host name. " + f.HostName,
		},
		"interfaces": f.interfaces(),
		"dns": schema.SingleNestedAttribute{
			Optional: true, MarkdownDescription: "The guest's DNS settings. They need `interfaces`, and a guest with ifupdown also needs a static address for them.",
			Attributes: map[string]schema.Attribute{
				"servers": schema.ListAttribute{
					Optional: true, ElementType: types.StringType, Validators: []validator.List{listvalidator.ValueStringsAre(validators.IP())},
					MarkdownDescription: "The name servers' addresses. With a static address they default to those that the node has when the image is built, " +
						"which takes Sys.Audit on the node. An empty list stands for none.",
				},
				"domain": schema.StringAttribute{
					Optional: true, Validators: []validator.String{domains{}},
					MarkdownDescription: "The search domain, or several with spaces between them. The first also completes the guest's fully qualified name. " +
						"A guest that gets the node's name servers defaults to the node's search domain.",
				},
			},
		},
		"volume_id": computed.String("The image's volume id, for a VM's CD-ROM drive."),
		"sha256": computed.String("The hex digest in the image's name. It identifies the seed's inputs, and is no checksum of the file. It has " +
			"`password_wo_version` in place of `password_wo`, so that it cannot be used to guess the password, and omits the node's DNS settings."),
		"size": computed.Int64("The image's size in bytes, as the storage lists it."),
	}
	addText(attributes, "user_data", userData, "The cloud-init user data, such as a `#cloud-config` document or a script. The plan "+
		"warns about parts that cloud-init would ignore or drop. The data is passed unchanged, including data for other systems "+
		"(Talos, Ignition, cloudbase-init).", "user_data_base64")
	attributes["user_data_base64"] = schema.StringAttribute{
		Optional: true, Validators: []validator.String{encoded{userData}},
		MarkdownDescription: "Like `user_data`, in base64, for binary or compressed data: `filebase64(…)` or `base64gzip(…)`. " +
			"Compressed data that unpacks to the same content causes no diff.",
	}
	addLogin(attributes)
	addText(attributes, "vendor_data", vendorData, "The vendor data, in the format of user data. User data overrides it.")
	addText(attributes, "meta_data", metaData, "The meta data: YAML with an `instance-id`. Defaults to meta data generated from `instance_id`, `host_name` and `ssh_keys`.", "instance_id", "host_name", "ssh_keys")
	addNetworkConfig(attributes)
	return attributes
}

// addLogin adds the login attributes, named as in cloud_init.
func addLogin(attributes map[string]schema.Attribute) {
	const secret, given = "password_wo", "given"
	attributes["user"] = schema.StringAttribute{
		Optional: true, Validators: []validator.String{stringvalidator.LengthAtLeast(1), login{seed.Login{User: given}}},
		MarkdownDescription: "The user to create instead of the image's default user. Like `ssh_keys` and `password_wo`, it is passed " +
			"separately from `user_data`, which stays unchanged. If `user_data` is set too, it must be in a cloud-init format. " +
			"After a change, the former user stays in the guest with its keys and password.",
	}
	attributes["ssh_keys"] = schema.ListAttribute{
		Optional: true, ElementType: types.StringType, Validators: []validator.List{listvalidator.ValueStringsAre(validators.SSHKeys()), validators.SomeSSHKey(), login{seed.Login{Keys: []string{given}}}},
		MarkdownDescription: "The user's public SSH keys, in addition to those in `user_data`. A string may contain several, one per line, with blank lines and comments between them. " +
			"At the next boot, [added keys work and removed ones do not](../guides/seeds.md#revoke-a-key), and the user data does not run again.",
	}
	attributes[secret] = schema.StringAttribute{
		Optional: true, WriteOnly: true, Validators: []validator.String{stringvalidator.LengthAtLeast(1), validators.Password(), alsoRequires(version(secret)), login{seed.Login{Password: given}}},
		MarkdownDescription: "The user's password. It is write-only: it is not stored in the state or plan, and the image contains its " +
			"hash. A hash, such as one that begins with `$6$` or `$y$`, is passed on as it is. A new password reaches the guest only with a new instance id." + settings.WriteOnlyNote(version(secret)),
	}
	addVersion(attributes, secret)
}

// addText adds the attributes for one file of a seed image, such as user_data, user_data_wo and user_data_wo_version.
// The argument others names further attributes that cannot be set together with them.
func addText(attributes map[string]schema.Attribute, name string, check fileValidator, doc string, others ...string) {
	secret := name + "_wo"
	checks := []validator.String{check}
	for _, other := range others {
		checks = append(checks, conflictsWith(other))
	}
	attributes[name] = schema.StringAttribute{
		Optional: true, Validators: append(slices.Clone(checks), conflictsWith(secret)), MarkdownDescription: doc,
	}
	attributes[secret] = schema.StringAttribute{
		Optional: true, WriteOnly: true, Validators: append(checks, alsoRequires(version(secret))), MarkdownDescription: secretDoc(name),
	}
	addVersion(attributes, secret)
}

// addNetworkConfig adds network_config to a schema, with its write-only twin and the twin's version. Both have a
// dynamic type, because users write cloud-init's network configuration either as an HCL object or as YAML in a string.
func addNetworkConfig(attributes map[string]schema.Attribute) {
	const name = "network_config"
	secret := name + "_wo"
	checks := []validator.Dynamic{networkConfig, dynamicvalidator.ConflictsWith(sibling("interfaces"), sibling("dns"))}
	attributes[name] = schema.DynamicAttribute{
		Optional: true, Validators: append(slices.Clone(checks), dynamicvalidator.ConflictsWith(sibling(secret))),
		MarkdownDescription: "The network configuration, in cloud-init's version 2 (netplan) or version 1 format: an object such as `{ version = 2, ethernets = { … } }`, or its YAML. The `interfaces` attribute is shorter for " +
			"simple cases. If neither attribute is set, cloud-init sets up DHCP on the first interface at the first boot, and then leaves the network alone.",
	}
	attributes[secret] = schema.DynamicAttribute{
		Optional: true, WriteOnly: true, Validators: append(checks, dynamicvalidator.AlsoRequires(sibling(version(secret)))),
		MarkdownDescription: secretDoc(name),
	}
	addVersion(attributes, secret)
}

func secretDoc(name string) string {
	secret := name + "_wo"
	return "Like `" + name + "`, but write-only. The state contains only hashes of the value, against which guesses can be tested: a " +
		"short plain-text password in the value is not safe, but a password hash (`$6$…`) or a long random password is." +
		settings.WriteOnlyNote(version(secret)) + " The plan warns until you do, or until another change of the seed writes the value."
}

// version returns the name of the version attribute of a write-only attribute. Changing the version writes the value
// again.
func version(secret string) string { return secret + "_version" }

func addVersion(attributes map[string]schema.Attribute, secret string) {
	attributes[version(secret)] = schema.Int64Attribute{
		Optional: true, Validators: []validator.Int64{int64validator.AlsoRequires(sibling(secret))},
		MarkdownDescription: "A version number. Change it to write `" + secret + "` again.",
	}
}

func (f Form) interfaces() schema.Attribute {
	attributes := map[string]schema.Attribute{
		"ipv4": address("IPv4", validators.IPv4CIDR(), validators.IPv4(), "10.0.0.11/24", methodStatic, methodDHCP),
		"ipv6": address("IPv6", validators.IPv6CIDR(), validators.IPv6(), "2001:db8::11/64", methodStatic, methodDHCP, methodAuto),
	}
	keys := validators.Slot(guestconfig.NetworkSlots)
	doc := "The guest's IP configuration, keyed by the VM's network device, such as `net0`. In the guest, `net0` is matched by its MAC address and named `eth0`, unless you set `name`."
	checks := []validator.Map{mapvalidator.SizeAtLeast(1)}
	if f.OfGuest && !f.withoutNames {
		checks = append(checks, distinctNames{})
		attributes["name"] = schema.StringAttribute{
			Optional: true, Validators: []validator.String{
				validators.RegexMatches(lazyregexp.New(`^[a-zA-Z][\w.-]{0,14}$`), "must be an interface name of at most 15 characters, such as ens18"), stringvalidator.NoneOf("lo"),
			},
			MarkdownDescription: "The interface's name in the guest, such as `ens18`. Defaults to `eth0` for `net0`, `eth1` for `net1`, and so on.",
		}
	}
	if !f.OfGuest {
		keys = validators.RegexMatches(lazyregexp.New(`^[a-z][a-z0-9_.-]{0,14}$`), "must be an interface name in the guest, such as eth0")
		doc = "The guest's IP configuration, keyed by the interface's name in the guest, such as `eth0`. The interface is matched by its MAC address and given this name."
		attributes["mac_address"] = schema.StringAttribute{
			Required: true, Validators: []validator.String{validators.MAC()},
			MarkdownDescription: "The MAC address of the network device.",
		}
	}
	return schema.MapNestedAttribute{
		Optional: true, MarkdownDescription: doc,
		Validators:   append(checks, mapvalidator.KeysAre(keys)),
		NestedObject: schema.NestedAttributeObject{Attributes: attributes},
	}
}

// These are the methods by which an interface gets its IP address.
const (
	methodStatic = "static"
	methodDHCP   = "dhcp"
	methodAuto   = "auto"
)

func address(family string, cidr, ip validator.String, example string, methods ...string) schema.Attribute {
	doc := "How the address is assigned: `static` (implied if `address` is set) or `dhcp`."
	if len(methods) > 2 {
		doc = "How the address is assigned: `static` (implied if `address` is set), `dhcp`, or `auto` (SLAAC)."
	}
	return schema.SingleNestedAttribute{
		Optional: true, MarkdownDescription: "The " + family + " configuration of the interface. If omitted, the seed configures no " + family + " address.",
		Attributes: map[string]schema.Attribute{
			"address": schema.StringAttribute{
				Optional: true, Validators: []validator.String{cidr},
				MarkdownDescription: "A static address with its prefix length, such as `" + example + "`.",
			},
			"gateway": schema.StringAttribute{
				Optional: true, Validators: []validator.String{ip, alsoRequires("address")}, MarkdownDescription: "The gateway of a static address.",
			},
			"method": schema.StringAttribute{
				Optional: true, Validators: []validator.String{stringvalidator.OneOf(methods...), stringvalidator.AtLeastOneOf(sibling("address"), sibling("method")), method{}},
				MarkdownDescription: doc,
			},
		},
	}
}

func sibling(name string) path.Expression { return path.MatchRelative().AtParent().AtName(name) }

func conflictsWith(name string) validator.String { return stringvalidator.ConflictsWith(sibling(name)) }

func alsoRequires(name string) validator.String { return stringvalidator.AlsoRequires(sibling(name)) }

var (
	userData      = fileValidator{"user data", seed.CheckUserData, seed.InspectUserData}
	vendorData    = fileValidator{"vendor data", seed.CheckVendorData, seed.InspectUserData}
	metaData      = fileValidator{"meta data", seed.CheckMetaData, seed.InspectMetaData}
	networkConfig = networkValidator{fileValidator{"network configuration", seed.CheckNetworkConfig, seed.InspectNetworkConfig}}
)
