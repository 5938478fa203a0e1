package guestschema

import (
	"context"
	"fmt"
	"net/netip"
	"net/url"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework-validators/int64validator"
	"github.com/hashicorp/terraform-plugin-framework-validators/listvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/rolling"
	"terraform-provider-proxmox/internal/textfile"
	"terraform-provider-proxmox/internal/tfbase/computed"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// These are the names of the attributes that make a guest a member of a rolling update or anti-affinity group.
const (
	RollingName      = "rolling_update"
	AntiAffinityName = "anti_affinity"
)

// These are the names of the attributes in rolling_update that authenticate a request to ready_url.
const (
	ClientCertificateName = "ready_client_cert_pem"
	ClientKeyName         = "ready_client_key_wo"
)

func groupValidators() []validator.String {
	return []validator.String{validators.RegexMatches(records.GroupPattern,
		"must have at most 63 lowercase letters, digits, hyphens, underscores and dots, beginning with a letter or digit, because it is stored as a tag")}
}

func rollingAttribute(kind string) schema.Attribute {
	return schema.SingleNestedAttribute{
		Optional: true,
		MarkdownDescription: fmt.Sprintf("Makes the %s a member of a group whose guests are updated one after another. A change that interrupts a running member, such as a reboot, a changed network device "+
			"or a reinstall, waits until the members before it are ready again, and the first failure halts the group. "+
			"See [Rolling updates](../guides/rolling-out-a-new-image.md).", kind),
		Attributes: map[string]schema.Attribute{
			"group": schema.StringAttribute{
				Required: true, Validators: groupValidators(),
				MarkdownDescription: "The group's name, which VMs and containers in the provider's `vmid_range` share, whatever their resources and modules. " +
					"Proxmox VE shows it as the tag `tf-rolling.<group>`, which is not part of `tags`.",
			},
			"max_unavailable": schema.Int64Attribute{
				Optional: true, Validators: []validator.Int64{int64validator.AtLeast(1)},
				MarkdownDescription: "How many members may be down or not ready at a time, whoever took them down. All members must have the same value. Defaults to `1`.",
			},
			"pause": schema.StringAttribute{
				Optional: true, Validators: []validator.String{validators.Duration()},
				MarkdownDescription: "How long a member must be ready before its old disks are deleted and the next one goes down, such as `\"2m\"`. " +
					"All members must have the same value. Defaults to none.",
			},
			"ready_timeout": schema.StringAttribute{
				Optional: true, Validators: []validator.String{validators.Duration()},
				MarkdownDescription: "How long a member may take from its start until it is ready, such as `\"5m\"`. `pause` is added to it. " +
					"It does not count against `timeouts.update`, and does not shorten a rollback. Defaults to what is left of `timeouts.update`.",
			},
			"ready_command": commandAttribute("A program and its arguments, in ASCII, which the guest agent runs without a shell until it exits with 0. It must be safe to repeat. " +
				"Requires `VM.GuestAgent.Unrestricted`. Only for VMs."),
			"ready_url": schema.StringAttribute{
				Optional: true, Validators: []validator.String{readyValidator{checkReadyURL}},
				MarkdownDescription: "An HTTP or HTTPS URL that responds with a 2xx status once the guest is ready. `{name}` stands for the name of the member that is checked, " +
					"and `{address}` for the first IPv4 address of its network devices, or else the first IPv6 address: the one that it reports, or else its static one. " +
					"It is requested from the machine that runs Terraform, without any of the provider's credentials. Redirects are not followed.",
			},
			"ready_ca_pem": schema.StringAttribute{
				Optional: true, Validators: []validator.String{readyValidator{checkCertificates}, requires("ready_url")},
				MarkdownDescription: "The CA certificates, in PEM, that verify `ready_url`. Defaults to the system's.",
			},
			ClientCertificateName: schema.StringAttribute{
				Optional: true, Validators: []validator.String{readyValidator{checkCertificates}, requires("ready_url"), requires(ClientKeyName)},
				MarkdownDescription: "The client certificate, in PEM, that is presented to `ready_url`.",
			},
			ClientKeyName: schema.StringAttribute{
				Optional: true, Sensitive: true, WriteOnly: true, Validators: []validator.String{keyValidator{}, requires(ClientCertificateName)},
				MarkdownDescription: "The private key of `ready_client_cert_pem`, in PEM. It is never stored, and is read in every apply, so it has no version." + settings.WriteOnlyNote(""),
			},
			rolling.BeforeCommand: commandAttribute("A program and its arguments, in ASCII, which a guest agent runs without a shell before the member goes down, such as a drain. " +
				"If it does not exit with 0 within `timeouts.update`, the member stays up and the group halts. It accepts the placeholders of `ready_url`, and must be safe to repeat. " +
				"Requires `VM.GuestAgent.Unrestricted`."),
			rolling.AfterCommand: commandAttribute("Like `before_command`, but run once the member is ready again, also after a rollback, a killed apply or a failed `before_command`. " +
				"The member's update is complete only when this command has exited with 0."),
			"hook_vmid": schema.Int64Attribute{
				Optional: true, Validators: []validator.Int64{validators.VMID()},
				MarkdownDescription: "The managed VM in which `before_command` and `after_command` run. Defaults to the member itself, which must then be a VM with an agent.",
			},
			"allow_replace": schema.BoolAttribute{
				Optional: true,
				MarkdownDescription: "Allows a plan to replace more running members than `max_unavailable`, and lets a new source replace a member that does not set `replace`. With `create_before_destroy`, each old member stays until its successor has passed the checks. " +
					"Terraform replaces guests in parallel, so the provider cannot make one wait for another. All members must have the same value. Defaults to `false`.",
			},
			"ready": computed.Bool("`false` if an apply took the guest down and did not see it ready again, or if it replaces a member and has not passed its checks. No other member goes down until it is ready. " +
				"Null if the tag that records the member's readiness checks was changed outside Terraform, until the next apply restores it."),
		},
	}
}

func commandAttribute(description string) schema.Attribute {
	return schema.ListAttribute{
		Optional: true, ElementType: types.StringType, MarkdownDescription: description,
		Validators: []validator.List{
			listvalidator.SizeAtLeast(1), listvalidator.NoNullValues(),
			listvalidator.ValueStringsAre(validators.AgentText("Put it into a script in the guest, and run that instead.")),
		},
	}
}

func requires(sibling string) validator.String {
	return stringvalidator.AlsoRequires(path.MatchRelative().AtParent().AtName(sibling))
}

func antiAffinityAttribute(kind string) schema.Attribute {
	return schema.StringAttribute{
		Optional: true, Validators: groupValidators(),
		MarkdownDescription: fmt.Sprintf("The name of a group whose members should run on different nodes. With `placement`, a new %s goes to the allowed node with the fewest members, "+
			"and memory decides a tie. If members share a node although another is free, the plan warns, but migrates no guest. "+
			"Proxmox VE shows the group as the tag `tf-anti-affinity.<group>`, which is not part of `tags`.", kind),
	}
}

// readyValidator validates an attribute of a ready check. Its errors never quote the value, which may contain a secret.
type readyValidator struct{ check func(string) error }

func (readyValidator) Description(context.Context) string { return "must be usable as a ready check" }

func (v readyValidator) MarkdownDescription(ctx context.Context) string { return v.Description(ctx) }

func (v readyValidator) ValidateString(_ context.Context, req validator.StringRequest, resp *validator.StringResponse) {
	if !settings.IsKnown(req.ConfigValue) {
		return
	}
	text := req.ConfigValue.ValueString()
	switch err := v.check(text); {
	case err != nil && textfile.HasPrivateKey(text):
		validators.AddPrivateKeyError(&resp.Diagnostics, req.Path, "This attribute takes only certificates. The key of a client certificate belongs in "+ClientKeyName+".")
	case err != nil:
		resp.Diagnostics.AddAttributeError(req.Path, "Invalid value", fmt.Sprintf("%s: %s.", req.Path, err))
	case textfile.HasDamagedCertificate(text):
		resp.Diagnostics.AddWarning("A certificate is ignored", fmt.Sprintf("%s contains a certificate that is cut off or damaged.", req.Path))
	}
}

// keyValidator validates a private key. Its errors never quote the key.
type keyValidator struct{ readyValidator }

func (keyValidator) ValidateString(_ context.Context, req validator.StringRequest, resp *validator.StringResponse) {
	if !settings.IsKnown(req.ConfigValue) {
		return
	}
	if _, err := textfile.PrivateKey(req.ConfigValue.ValueString()); err != nil {
		resp.Diagnostics.AddAttributeError(req.Path, "Invalid value", fmt.Sprintf("%s: %s.", req.Path, err))
	}
}

func checkReadyURL(text string) error {
	example := rolling.Values{Name: "name", Address: netip.IPv4Unspecified()}
	if parsed, err := url.Parse(example.InURL(textfile.Value(text))); err != nil || parsed.Hostname() == "" || !slices.Contains([]string{"http", "https"}, parsed.Scheme) {
		return fmt.Errorf("it must be an HTTP or HTTPS URL, such as %s", "https://{address}:2379/health")
	}
	return nil
}

func checkCertificates(text string) error {
	_, err := textfile.Certificates(text)
	return err
}
