package provider

import (
	"context"
	"maps"

	"github.com/hashicorp/terraform-plugin-framework-validators/int64validator"
	"github.com/hashicorp/terraform-plugin-framework-validators/listvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/provider"
	"github.com/hashicorp/terraform-plugin-framework/provider/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// Schema describes the provider block. All attributes are optional, because their values may come
// from the environment.
func (p *proxmoxProvider) Schema(_ context.Context, _ provider.SchemaRequest, resp *provider.SchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "Manages [Proxmox VE](https://www.proxmox.com/proxmox-ve) 8.4, 9.2 and 9.3 through its API: virtual machines, containers, images, storage, networks, firewalls, backups, high availability, users and certificates.\n\n" +
			"The provider changes or destroys only guests that it created, or that you adopted with an `adopt:` import or a `moved` block. " +
			"Some resources also affect other guests if you configure them to, such as fencing (stopping or isolating a guest), replication jobs, backup jobs and HA rules: see Ownership.\n\n" +
			"Every setting except `fence_scope` has an environment variable. The provider block takes precedence.",
		Attributes: map[string]schema.Attribute{
			"endpoint": schema.StringAttribute{
				Optional: true,
				MarkdownDescription: "The API endpoint of a node, `https://host` or `https://host:port`; the port defaults to 8006. It may end in `/api2/json`. " +
					"Behind a reverse proxy it may have a path, such as `https://proxy.example.com/pve`; the port then defaults to 443. " +
					"Environment: `PROXMOX_ENDPOINT`.",
			},
			"fallback_endpoints": schema.ListAttribute{
				Optional: true, ElementType: types.StringType,
				MarkdownDescription: "Endpoints of other nodes of the same cluster, tried in order when `endpoint` is unreachable. " +
					"Environment: `PROXMOX_FALLBACK_ENDPOINTS`, separated by commas.",
			},
			"ignore_checks": schema.SetAttribute{
				Optional: true, ElementType: types.StringType,
				MarkdownDescription: "Checks that only warn in the plan of a VM, template or container, for when one rejects what works on your cluster: " + checkNames("`") + ". " +
					"`privileges` also applies to other resources. " +
					"See [Overrule a check](guides/troubleshooting.md#overrule-a-check). Environment: `PROXMOX_IGNORE_CHECKS`, separated by commas.",
			},
			"report_inherited_values": schema.BoolAttribute{
				Optional: true,
				MarkdownDescription: "Whether `proxmox_vm` and `proxmox_container` also report the settings that your configuration omits, such as a `memory.mib` inherited from the template. " +
					"These values never cause a diff, but make the plan of a new guest longer. Defaults to `false`, which leaves them null. Environment: `PROXMOX_REPORT_INHERITED_VALUES`.",
			},
			checkKeysAttribute: schema.BoolAttribute{
				Optional: true,
				MarkdownDescription: "Whether each plan and apply reads the configuration's files, and reports the unknown keys inside `{ }` that Terraform and OpenTofu drop. One that is written in a resource of a local module fails the plan. " +
					"So does a [known misspelling](guides/switching.md#check-for-dropped-names) from any source, in an entry that is created or changed; with `false`, it only warns. " +
					"Defaults to `true`. Environment: `PROXMOX_CHECK_KEYS`.",
			},
			"insecure": schema.BoolAttribute{
				Optional: true,
				MarkdownDescription: "Skip TLS certificate verification, with a warning in each run. Defaults to `false`. Conflicts with `ca_file`, `ca_pem` and `tls_fingerprint`. " +
					"Environment: `PROXMOX_INSECURE`.",
			},
			"ca_file": schema.StringAttribute{
				Optional: true,
				MarkdownDescription: "A PEM file with the CA that signed the nodes' certificates, such as a node's `/etc/pve/pve-root-ca.pem`. " +
					"Without `ca_file`, `ca_pem`, `tls_fingerprint` or `insecure`, the system's root CAs are trusted. Environment: `PROXMOX_CA_FILE`.",
			},
			"ca_pem": schema.StringAttribute{
				Optional:            true,
				MarkdownDescription: "The CA certificate in PEM, instead of `ca_file`. Environment: `PROXMOX_CA_PEM`.",
			},
			"tls_fingerprint": schema.StringAttribute{
				Optional: true,
				MarkdownDescription: "The SHA-256 fingerprint of the node's own certificate, in hexadecimal with or without colons, as `pvenode cert info` shows it. " +
					"Each node has its own certificate: with `fallback_endpoints`, list all fingerprints, separated by commas. " +
					"Environment: `PROXMOX_TLS_FINGERPRINT`.",
			},
			"token_id": schema.StringAttribute{
				Optional:            true,
				MarkdownDescription: "The API token's id, `user@realm!name`. Environment: `PROXMOX_TOKEN_ID`.",
			},
			"token_secret": schema.StringAttribute{
				Optional: true, Sensitive: true,
				MarkdownDescription: "The API token's secret, the UUID that PVE shows once. Conflicts with `token_secret_file`. Environment: `PROXMOX_TOKEN_SECRET`.",
			},
			"token_secret_file": schema.StringAttribute{
				Optional: true,
				MarkdownDescription: "A file that contains the token's secret. It is read again after a 401 response, so the secret can be " +
					"rotated while the provider runs. Environment: `PROXMOX_TOKEN_SECRET_FILE`.",
			},
			"token": schema.StringAttribute{
				Optional: true, Sensitive: true,
				MarkdownDescription: "The token's id and secret in one string, `user@realm!name=secret`, instead of `token_id` and `token_secret`. Environment: `PROXMOX_TOKEN`.",
			},
			"username": schema.StringAttribute{
				Optional: true,
				MarkdownDescription: "A user, `user@realm`, to log in with a password instead of an API token. With two-factor authentication, " +
					"[the password is a ticket](guides/tokens-and-privileges.md#user-and-password). Environment: `PROXMOX_USERNAME`.",
			},
			"password": schema.StringAttribute{
				Optional: true, Sensitive: true,
				MarkdownDescription: "The user's password. Provider settings are never stored in the state. To keep the password out of saved plans too, use the environment variable, " +
					"`password_file` or an ephemeral value. Environment: `PROXMOX_PASSWORD`.",
			},
			"password_file": schema.StringAttribute{
				Optional: true,
				MarkdownDescription: "A file that contains the password. It is read again at each login. " +
					"Environment: `PROXMOX_PASSWORD_FILE`.",
			},
			"vmid_range": rangeAttribute("The VMIDs of the guests that the provider manages. The provider creates, changes and destroys VMs and containers only inside this range. " +
				"Required by every resource that creates guests. Templates must be outside the range, or listed in `except`. " +
				"Set `defaults.pool` to record the used VMIDs. Without it, a new guest can get the VMID of a destroyed one, and a backup job or monitor that still names that VMID affects the new guest. " +
				"Environment: `PROXMOX_VMID_RANGE`, such as `20000-20999`."),
			"template_range": rangeAttribute("The VMIDs of the templates that the provider manages. The provider creates, changes and destroys templates only inside this range, which must not overlap `vmid_range`. " +
				"Required by `proxmox_template`. Environment: `PROXMOX_TEMPLATE_RANGE`, such as `9000-9099`."),
			"defaults":    defaultsAttribute(),
			"limits":      limitsAttribute(),
			"timeouts":    timeoutsAttribute(),
			"fence_scope": fenceScopeAttribute(),
		},
	}
	maps.Copy(resp.Schema.Attributes, clusterAttributes())
	maps.Copy(resp.Schema.Attributes, proxyAttributes())
}

// clusterAttributes returns the attributes that identify the cluster.
func clusterAttributes() map[string]schema.Attribute {
	return map[string]schema.Attribute{
		"cluster": schema.StringAttribute{
			Optional: true,
			MarkdownDescription: "The expected cluster name, or `standalone:<node>` for a node without a cluster. Each endpoint is checked before its first use, " +
				"so a configuration that points at the wrong cluster fails before it changes anything. Requires `Sys.Audit` on `/`. Environment: `PROXMOX_CLUSTER`.",
		},
		"previous_cluster": schema.StringAttribute{
			Optional: true,
			MarkdownDescription: "The cluster whose resources the connected one takes over, after a new CA, a rebuild or a join: the fingerprint of its CA as the error shows it, " +
				"its name, or `standalone:<node>`. The state records each resource's cluster, and the provider rejects a resource of another one. " +
				"Set this for one apply, which records the connected cluster. Environment: `PROXMOX_PREVIOUS_CLUSTER`.",
		},
	}
}

// proxyAttributes returns the attributes for a reverse proxy in front of the API.
func proxyAttributes() map[string]schema.Attribute {
	return map[string]schema.Attribute{
		"headers": schema.MapAttribute{
			Optional: true, Sensitive: true, ElementType: types.StringType,
			MarkdownDescription: "Extra HTTP headers for each API request, by name, such as the service token of an access proxy. They " +
				"are never logged. Environment: `PROXMOX_HEADERS`, as a JSON object or one `Name: value` per line.",
		},
		"client_certificate_file": schema.StringAttribute{
			Optional: true,
			MarkdownDescription: "A PEM file with a client certificate and its chain, for a proxy that requires mutual TLS. It may contain the key, too. " +
				"Environment: `PROXMOX_CLIENT_CERTIFICATE_FILE`.",
		},
		"client_certificate_pem": schema.StringAttribute{
			Optional: true, Sensitive: true,
			MarkdownDescription: "The client certificate in PEM, instead of `client_certificate_file`. Environment: `PROXMOX_CLIENT_CERTIFICATE_PEM`.",
		},
		"client_key_file": schema.StringAttribute{
			Optional:            true,
			MarkdownDescription: "A PEM file with the client certificate's private key, without a passphrase. Environment: `PROXMOX_CLIENT_KEY_FILE`.",
		},
		"client_key_pem": schema.StringAttribute{
			Optional: true, Sensitive: true,
			MarkdownDescription: "The client certificate's private key in PEM, instead of `client_key_file`. Environment: `PROXMOX_CLIENT_KEY_PEM`.",
		},
	}
}

// rangeAttribute returns the schema of a VMID range.
func rangeAttribute(description string) schema.Attribute {
	return schema.SingleNestedAttribute{
		Optional: true, MarkdownDescription: description,
		Attributes: map[string]schema.Attribute{
			"first": schema.Int64Attribute{
				Required: true, Validators: []validator.Int64{validators.VMID()},
				MarkdownDescription: "The lowest VMID.",
			},
			"last": schema.Int64Attribute{
				Required: true, Validators: []validator.Int64{validators.VMID()},
				MarkdownDescription: "The highest VMID.",
			},
			"except": schema.ListAttribute{ // The framework takes quadratic time for a set.
				Optional: true, ElementType: types.Int64Type,
				Validators: []validator.List{listvalidator.NoNullValues(), listvalidator.ValueInt64sAre(validators.VMID())},
				MarkdownDescription: "VMIDs between `first` and `last` to exclude from the range, such as those of guests and templates that were " +
					"created outside Terraform. They are never allocated, adopted, listed or changed. In `PROXMOX_VMID_RANGE` or `PROXMOX_TEMPLATE_RANGE`, write them as in `100-9199 except 9000,9001`.",
			},
		},
	}
}

func defaultsAttribute() schema.Attribute {
	return schema.SingleNestedAttribute{
		Optional:            true,
		MarkdownDescription: "Defaults for resources that do not set their own.",
		Attributes: map[string]schema.Attribute{
			"node": schema.StringAttribute{
				Optional: true, Validators: []validator.String{validators.NodeName()},
				MarkdownDescription: "The default node for new guests. Defaults to the only node, if there is no other and the token has `Sys.Audit` on `/`. Environment: `PROXMOX_NODE`.",
			},
			"storage": schema.StringAttribute{
				Optional: true, Validators: []validator.String{validators.StorageName()},
				MarkdownDescription: "The default storage for full clones, restored guests, the disks of a new VM without a template, and a container's new volumes. " +
					"A disk that is added to a clone or to an existing VM goes to the VM's `storage`, else to the storage of its boot disk. Environment: `PROXMOX_STORAGE`.",
			},
			"bridge": schema.StringAttribute{
				Optional:            true,
				MarkdownDescription: "The default bridge for new network devices. A clone's devices keep the template's bridge, unless they set one. Environment: `PROXMOX_BRIDGE`.",
			},
			"pool": schema.StringAttribute{
				Optional: true, Validators: []validator.String{validators.PoolName()},
				MarkdownDescription: "The default resource pool for guests. Environment: `PROXMOX_POOL`.",
			},
			guestschema.ReplaceName: schema.StringAttribute{
				Optional: true, Validators: []validator.String{stringvalidator.OneOf(guestschema.ReplaceNever, guestschema.ReplaceAuto)},
				MarkdownDescription: "Whether a new source replaces the VMs and containers that do not set `replace`, for modules that you cannot edit. " +
					"With `auto`, it destroys them with all their disks. With `never`, they stay without a warning. " +
					"It does not cover other edits, such as a new `vmid`, and has no environment variable.",
			},
			guestschema.OnKeyRemovalName: schema.StringAttribute{
				Optional: true, Validators: []validator.String{stringvalidator.OneOf(guestschema.OnKeyRemovalFail, guestschema.OnKeyRemovalWarn)},
				MarkdownDescription: "Whether the removal of an SSH key that would still log in fails the plan (`fail`) or only warns (`warn`), " +
					"for the VMs and containers that do not set `on_ssh_key_removal`. Defaults to `fail`, and has no environment variable.",
			},
			guestschema.RebootName: schema.StringAttribute{
				Optional: true, Validators: []validator.String{stringvalidator.OneOf(guestschema.RebootNever, guestschema.RebootAuto, guestschema.RebootCloudInit)},
				MarkdownDescription: "The `reboot` of the VMs and containers that do not set their own. For a container, `auto-cloud-init` means `auto`. " +
					"Setting it causes no diff, but the next apply restarts each guest whose pending changes it covers. It has no environment variable.",
			},
			guestschema.WaitForName: schema.StringAttribute{
				Optional: true, Validators: []validator.String{stringvalidator.OneOf(guestschema.WaitNone, guestschema.WaitAddresses, vmsettings.WaitAgent, vmsettings.WaitCloudInit)},
				MarkdownDescription: "The `wait_for` of the VMs and containers that do not set their own. Containers ignore `agent` and `cloud-init`. " +
					"It does not apply to a VM whose agent is disabled, or to a container without a configured address. Setting it causes no diff. It has no environment variable.",
			},
		},
	}
}

// maxLimit is the highest value of each concurrency limit.
const maxLimit = 1000

func limitsAttribute() schema.Attribute {
	limit := func(what string) schema.Attribute {
		return schema.Int64Attribute{
			Optional: true, Validators: []validator.Int64{int64validator.Between(1, maxLimit)},
			MarkdownDescription: what,
		}
	}
	return schema.SingleNestedAttribute{
		Optional:            true,
		MarkdownDescription: "Concurrency limits.",
		Attributes: map[string]schema.Attribute{
			"requests": limit("Maximum number of concurrent API requests. Defaults to `16`. Environment: `PROXMOX_LIMIT_REQUESTS`."),
			"tasks_per_node": limit("Maximum number of concurrent Proxmox VE tasks that load a node, such as cloning or destroying a guest, per node. Defaults to an adaptive limit: unlimited at first, halved when Proxmox VE times out " +
				"on a lock or fails to start a worker, and raised again as tasks succeed. Environment: `PROXMOX_LIMIT_TASKS_PER_NODE`."),
			"tasks_per_storage": limit("Maximum number of concurrent Proxmox VE tasks that load a storage, such as clones, moves, destroys and uploads, per storage. Defaults to an adaptive limit: unlimited at first, halved when Proxmox VE times out on a lock or fails to start a worker, and raised again as tasks succeed. Environment: `PROXMOX_LIMIT_TASKS_PER_STORAGE`."),
		},
	}
}

func timeoutsAttribute() schema.Attribute {
	timeout := func(what string) schema.Attribute {
		return schema.StringAttribute{
			Optional: true, Validators: []validator.String{validators.Duration()},
			MarkdownDescription: what,
		}
	}
	return schema.SingleNestedAttribute{
		Optional:            true,
		MarkdownDescription: "Timeouts for resources that do not set their own `timeouts`, as durations such as `\"90s\"` or `\"15m\"`.",
		Attributes: map[string]schema.Attribute{
			"create": timeout("Create timeout. Defaults to `30m`. Environment: `PROXMOX_TIMEOUT_CREATE`."),
			"read":   timeout("Read timeout. Defaults to `5m`. Environment: `PROXMOX_TIMEOUT_READ`."),
			"update": timeout("Update timeout. Defaults to `30m`. Environment: `PROXMOX_TIMEOUT_UPDATE`."),
			"delete": timeout("Delete timeout. Defaults to `15m`. Environment: `PROXMOX_TIMEOUT_DELETE`."),
		},
	}
}

func fenceScopeAttribute() schema.Attribute {
	return schema.SingleNestedAttribute{
		Optional: true,
		MarkdownDescription: "The unmanaged guests and the nodes that may be fenced. Fencing stops, starts or disconnects a guest from the network, or shuts down a node. Managed guests need not be listed. " +
			"Defaults to none.",
		Attributes: map[string]schema.Attribute{
			"vmids": schema.ListAttribute{
				Optional: true, ElementType: types.Int64Type,
				Validators:          []validator.List{listvalidator.ValueInt64sAre(validators.VMID())},
				MarkdownDescription: "VMIDs of unmanaged guests that may be fenced: stopped, started or disconnected from the network.",
			},
			"nodes": schema.ListAttribute{
				Optional: true, ElementType: types.StringType,
				Validators:          []validator.List{listvalidator.ValueStringsAre(validators.NodeName())},
				MarkdownDescription: "Names of nodes that may be fenced: fencing may stop all their guests, and shut the nodes down.",
			},
		},
	}
}
