package provider

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"runtime"
	"slices"
	"sync"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/provider"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/rolling"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/runfacts/notes"
	"terraform-provider-proxmox/internal/server"
	"terraform-provider-proxmox/internal/server/claims"
	"terraform-provider-proxmox/internal/server/clusters"
	"terraform-provider-proxmox/internal/server/rawvalue"
	"terraform-provider-proxmox/internal/textfile"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/forecast"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// Address is the provider's source address. The namespace is defined only here.
const Address = "registry.terraform.io/holdfast/proxmox"

type proxmoxProvider struct {
	version string
	env     lookup
	// clock is nil for the system clock.
	clock proxmox.Clock
	// transport is nil for the network.
	transport http.RoundTripper
	// speed is zero, except in tests.
	speed float64
	// moduleDir is the root module's directory, or "" unless the CLI started this process there.
	moduleDir string
}

var (
	_ provider.ProviderWithActions            = (*proxmoxProvider)(nil)
	_ provider.ProviderWithEphemeralResources = (*proxmoxProvider)(nil)
	_ provider.ProviderWithListResources      = (*proxmoxProvider)(nil)
)

// New returns the provider's constructor for a release version.
func New(version string) func() provider.Provider {
	return func() provider.Provider {
		return &proxmoxProvider{version: version, env: os.LookupEnv}
	}
}

// NewOver returns a provider for tests that sends its requests through transport instead of the
// network. It reads no settings from the environment.
func NewOver(version string, transport http.RoundTripper) provider.Provider {
	return &proxmoxProvider{version: version, env: func(string) (string, bool) { return "", false }, transport: transport}
}

// SetTransport makes a provider under test send its requests through transport, from the next time
// that it is configured.
func (p *proxmoxProvider) SetTransport(transport http.RoundTripper) { p.transport = transport }

// SetSpeed sets [proxmox.Options.Speed] for a provider under test.
func (p *proxmoxProvider) SetSpeed(speed float64) { p.speed = speed }

// Serve returns the provider's protocol server.
func Serve(ctx context.Context, version string) tfprotov6.ProviderServer {
	return server.Serve(ctx, New(version)())
}

// serveIn returns the server of a provider that checks the root module in dir.
func serveIn(ctx context.Context, dir string, p *proxmoxProvider) rawvalue.Server {
	p.moduleDir = dir
	return server.Serve(ctx, p)
}

// typeName starts the name of each of the provider's types.
const typeName = "proxmox"

// Metadata sets the provider's version and its name, which prefixes all type names.
func (p *proxmoxProvider) Metadata(_ context.Context, _ provider.MetadataRequest, resp *provider.MetadataResponse) {
	resp.TypeName = typeName
	resp.Version = p.version
}

// Configure builds the client and logs in, so that a rejected token is reported once rather than by
// every resource. An unreachable node is reported by the first request that needs it.
func (p *proxmoxProvider) Configure(ctx context.Context, req provider.ConfigureRequest, resp *provider.ConfigureResponse) {
	data := &tfbase.ProviderData{Facts: &runfacts.Store{}}
	resp.ResourceData = data
	resp.DataSourceData = data
	resp.ActionData = data
	resp.EphemeralResourceData = data
	resp.ListResourceData = data

	p.reportKeys(ctx, req, &resp.Diagnostics)
	data.IgnoredChecks = ignoredChecks(ctx, req.Config, p.env, &resp.Diagnostics)
	data.Unknown = unknownAttributes(req.Config, &resp.Diagnostics)
	if len(data.Unknown) > 0 {
		data.Defaults = knownDefaults(ctx, req.Config, &resp.Diagnostics)
		if req.ClientCapabilities.DeferralAllowed {
			resp.Deferred = &provider.Deferred{Reason: provider.DeferredReasonProviderConfigUnknown}
		}
		return
	}

	var config model
	resp.Diagnostics.Append(req.Config.Get(ctx, &config)...)
	if resp.Diagnostics.HasError() {
		return
	}
	settings := newSettings(config, p.env)
	options := settings.options(&resp.Diagnostics)
	overlap := settings.dropOverlappingTemplateRange(&options)
	options.UserAgent = fmt.Sprintf("terraform-provider-proxmox/%s Terraform/%s", p.version, req.TerraformVersion)
	options.Transport, options.Speed = p.transport, p.speed
	if level, _ := p.env(logLevelVariable); level != "off" { // Describing a request takes time even if the log drops it.
		options.Log = tfbase.Log
	}
	options.Clock, options.Notes = p.clock, notes.StoreOf(ctx)
	options.VMIDNotes = newVMIDNotes(options.Connection, options.Notes)

	client, err := proxmox.New(options)
	settings.addErrors(err, &resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	warnOfConnection(options, &resp.Diagnostics)
	if err := client.CheckLogin(ctx); err != nil {
		explain.AddError(&resp.Diagnostics, "log in to Proxmox VE", err)
		return
	}
	data.Client, data.Facts = client, client.Facts
	runfacts.Of[rolling.Run](data.Facts).Transport = p.transport
	data.Command = handover.CommandOf(ctx)
	if slices.Contains(data.IgnoredChecks, forecast.Privileges) {
		tfbase.IgnoresPrivileges.Add(data.Facts, struct{}{})
	}
	data.VMIDRange = options.VMIDRange
	data.Defaults = settings.defaults()
	data.Defaults.ReportInherited = settings.reportInherited.readBool(&resp.Diagnostics)
	data.Timeouts = settings.timeouts(&resp.Diagnostics)
	data.Endpoint, data.PreviousCluster = options.Endpoint, settings.previousCluster.value
	cluster := &connectedCluster{client: client, previous: data.PreviousCluster, timeout: data.Timeouts.Read, destroys: data.Command.Destroys}
	cluster.trusted = trustedCAs(options.Connection)
	var reads sync.WaitGroup // They follow the login, so that PVE logs rejected credentials only once.
	reads.Go(func() { cluster.status, cluster.statusErr = client.StatusAtLogin(ctx) })
	cluster.authority, cluster.caErr = client.CAAtLogin(ctx)
	reads.Wait()
	if nodes := cluster.status.Nodes; data.Defaults.Node == "" && len(nodes) == 1 {
		data.Defaults.Node = nodes[0].Name
	}
	clusters.Connect(ctx, cluster)
	claims.Connect(ctx, cmp.Or(cluster.authority.Fingerprint, options.Endpoint))
	data.Facts.Connect(options.Notes, cluster.status.Identity())
	data.Templates = &tfbase.ProviderData{
		Client: client.Templates(), Facts: client.Facts.Branch(), VMIDRange: options.TemplateRange, Defaults: data.Defaults, Timeouts: data.Timeouts, ForTemplates: true,
		CloneRange: options.VMIDRange, RangeIgnored: overlap, Endpoint: data.Endpoint, Command: data.Command, IgnoredChecks: data.IgnoredChecks,
	}
}

// warnOfConnection warns of unverified TLS, of damaged certificates, and of secrets that others can read.
func warnOfConnection(options proxmox.Options, diags *diag.Diagnostics) {
	warnInsecure(options, diags)
	warnDamaged("ca", string(options.CAPEM), options.CAFile, diags)
	warnDamaged("client_certificate", options.ClientCertificatePEM, options.ClientCertificateFile, diags)
	warnReadable("token_secret_file", options.TokenSecretFile, diags)
	warnReadable("client_key_file", options.ClientKeyFile, diags)
	warnReadable("password_file", options.PasswordFile, diags)
}

// unknownAttributes returns the attributes whose values are unknown because they depend on
// resources that this plan creates.
func unknownAttributes(config tfsdk.Config, diags *diag.Diagnostics) []string {
	attributes := map[string]tftypes.Value{}
	if err := config.Raw.As(&attributes); err != nil {
		diags.AddError("Cannot read the provider configuration", err.Error())
		return nil
	}
	var unknown []string
	for name, value := range attributes {
		if !value.IsFullyKnown() {
			unknown = append(unknown, name)
		}
	}
	slices.Sort(unknown)
	return unknown
}

// warnReadable warns if a secret's file is world-readable. On Windows the file mode does not show
// this.
func warnReadable(attribute, file string, diags *diag.Diagnostics) {
	if file == "" || runtime.GOOS == "windows" {
		return
	}
	if info, err := os.Stat(file); err == nil && info.Mode().Perm()&0o004 != 0 {
		diags.AddAttributeWarning(path.Root(attribute), "The secret's file is world-readable",
			fmt.Sprintf("Every user of this machine can read %s. Restrict it to the user who runs Terraform: chmod 600 %[1]s", file))
	}
}

// warnDamaged warns if one of several certificates, given as text or as a file, is left out.
func warnDamaged(setting, text, file string, diags *diag.Diagnostics) {
	attribute := setting + "_pem"
	if file != "" {
		attribute = setting + "_file"
		text, _ = textfile.Read(file) // The client has read it.
	}
	if textfile.HasDamagedCertificate(text) {
		diags.AddWarning("A certificate is ignored", attribute+" contains a certificate that is cut off or damaged. Copy it again, from its BEGIN line to its END line.")
	}
}

func warnInsecure(options proxmox.Options, diags *diag.Diagnostics) {
	if !options.Insecure {
		return
	}
	diags.AddAttributeWarning(path.Root("insecure"), "The node's certificate is not verified",
		"With insecure = true, a man-in-the-middle can read and use the API token. Set the cluster's CA (ca_file or ca_pem; "+
			"a node keeps it in /etc/pve/pve-root-ca.pem) or the certificate's SHA-256 fingerprint (tls_fingerprint) instead.")
}
