package node

import (
	"cmp"
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/textfile"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

var certificate = objects.Kind{
	Name: "certificate", Noun: "certificate of node", ID: "{node}",
	Doc: "Manages the TLS certificate of a node's web interface and API, either uploaded or ordered by ACME.\n\nDestroying it " +
		"returns the node to the certificate that the cluster's CA has signed. Each change restarts the node's API. If this " +
		"node is the provider's endpoint, the provider has to trust the new certificate, and after a destroy the certificate signed by " +
		"the cluster's CA. The provider's `ca_file` and `ca_pem` replace the system's CAs, and its `tls_fingerprint` pins " +
		"certificates. The plan warns if these settings would reject the next certificate.",
	List: certificatesPath, Item: certificatesPath, Scopes: map[string]string{"node": "node"}, Types: []string{"uploaded", "acme"},
	Calls: &objects.Calls{Read: readCertificates, Write: writeCertificate, Delete: deleteCertificate}, Check: checkCertificate,
	Reconcile: reconcileCertificate, Adjust: warnOfFailingRenewal, Inspect: warnOfOverdueRenewal, Deletion: objects.Deletion{Warn: warnOfFallback},
	Settings: settings.Group{
		Settings: []settings.Setting{
			rows.NodeSetting,
			{
				Name: "fingerprint", Key: "fingerprint", Place: settings.Whole{}, Source: settings.Reported, Form: settings.Text{},
				Doc: "The certificate's SHA-256 fingerprint, in the format of the provider's `tls_fingerprint`.",
			},
			{
				Name: lastOrderKey, Key: lastOrderKey, Place: settings.Whole{}, Source: settings.Reported, Form: settings.Text{},
				Doc: "The ACME account and domains that the certificate was ordered with, if the node now has others, as after a manual change " +
					"or a killed apply. Otherwise it is null.",
			},
		},
		Groups: []*settings.Group{
			{
				Name: "uploaded", Doc: "A custom certificate to upload.",
				Settings: []settings.Setting{
					{Name: "certificate", Source: settings.Local, Form: settings.Text{Validators: []validator.String{certificateWithoutKey}}, Doc: "The certificate in PEM format, followed by its chain, " +
						"without the private key. Required."},
					{
						Name: "private_key_wo", Key: "key", Place: settings.Whole{}, Source: settings.Secret, Form: settings.Text{Validators: []validator.String{validators.PrivateKey()}},
						Doc: "The private key in PEM format, without a passphrase. Write-only: it is not stored in the state or the plan.",
					},
					{Name: "private_key_wo_version", Source: settings.Local, Form: settings.Integer{}, Doc: "Change it to send `private_key_wo` again, for example when " +
						"the certificate has a new key."},
				},
			},
			{
				Name: "acme", Doc: "A certificate that the node orders by ACME, and renews automatically before it expires.",
				Settings: []settings.Setting{
					{
						Name: "account", Key: "account", Place: settings.Whole{}, Form: settings.Text{Formats: []settings.Format{rows.ConfigName}}, Absent: types.StringValue("default"),
						Doc: "The name of the ACME account that orders the certificate.",
					},
					{
						Name: "domains", Key: "domains", Place: settings.Whole{}, Source: settings.Required, Form: settings.Items{Of: &certificateDomain, Validators: rows.AtLeastOne},
						Doc: "The certificate's domains, six at most.",
					},
					{
						Name: "ownership", Source: settings.Local, Form: settings.Text{Validators: []validator.String{stringvalidator.OneOf(ownsAllDomains)}},
						Doc: "Set it to `exclusive` to delete or overwrite ACME domains that the node had before this resource managed them. If omitted, such a plan fails.",
					},
				},
			},
		},
		Arrange: planFingerprint,
	},
}

var certificateWithoutKey = validators.NoPrivateKey("Set only the certificates here, because this attribute is shown in plans and " +
	"stored in the state. A file that contains both certificate and key can be used for private_key_wo.")

var certificateDomain = settings.Group{Settings: []settings.Setting{
	rows.Checked(settings.Setting{
		Name: "domain", Place: settings.Prop{Name: "domain", Bare: true}, Source: settings.Required, Form: settings.Text{Fold: strings.ToLower, Validators: []validator.String{rows.NotBlank}},
		Doc: "The domain. Proxmox VE cannot order wildcard certificates.",
	}, settings.Matching(`[a-zA-Z0-9][\w-]*(\.[a-zA-Z0-9][\w-]*)+`, "a domain with a dot, in ASCII and without a wildcard")),
	rows.Checked(rows.Optional("plugin", "plugin", "The `proxmox_acme_plugin` that validates the domain. If omitted, the domain is validated by a web server on port 80 of the node (HTTP-01 challenge)."), rows.ConfigName),
	rows.Checked(rows.Optional("alias", "alias", "An alias domain for the DNS challenge: the challenge record is written to the alias's "+
		"DNS zone instead of the zone of `domain`."), settings.Matching(`\w[\w-]*(\.\w[\w-]*)+`, "a domain with a dot, in ASCII")),
}}

const (
	certificatesPath = "/nodes/{node}/certificates/info"
	customPath       = "/nodes/{node}/certificates/custom"
	orderPath        = "/nodes/{node}/certificates/acme/certificate"
	nodeConfigPath   = "/nodes/{node}/config"
	customFile       = "pveproxy-ssl.pem"
	maxDomains       = 6
	lastOrderKey     = "last_order"
)

// planFingerprint plans the fingerprint: that of the configured certificate, or unknown for a new order.
// Authorities rate-limit orders, so settings that only return to those of the last order need none.
func planFingerprint(config, planned, prior map[string]attr.Value) {
	uploaded, acme := settings.Fields(planned["uploaded"])["certificate"], planned["acme"]
	switch {
	case settings.IsKnown(uploaded):
		planned["fingerprint"] = types.StringValue(fingerprintOf(settings.TextOf(uploaded)))
	case !settings.IsNull(config["uploaded"]), !settings.IsFullyKnown(acme), orderOf(acme).String() != lastOrder(prior):
		planned["fingerprint"] = types.StringUnknown()
	}
	planned[lastOrderKey] = types.StringNull()
}

// canonicalChain normalizes a PEM chain, however its file was saved. It returns "" for content that
// the plan rejects.
func canonicalChain(content string) string {
	chain, _ := textfile.Certificates(content)
	return chain
}

// fingerprintOf returns the fingerprint of the first certificate in a chain, or "".
func fingerprintOf(chain string) string {
	block, _ := pem.Decode([]byte(canonicalChain(chain)))
	if block == nil {
		return ""
	}
	return codec.Fingerprint(block.Bytes)
}

// checkCertificate rejects an invalid certificate, and warns of one that the provider would not
// trust on its endpoint.
func checkCertificate(ctx context.Context, c *objects.Change) {
	domains, _ := settings.Fields(c.Plan.Values["acme"])["domains"].(types.Set)
	if len(domains.Elements()) > maxDomains {
		c.Diags.AddAttributeError(path.Root("acme").AtName("domains"), "Too many domains for an ACME certificate", fmt.Sprintf("Proxmox VE accepts at most %d.", maxDomains))
	}
	warnOfOrder(ctx, c)
	checkUnshownDomains(ctx, c)
	uploaded := settings.Fields(c.Plan.Values["uploaded"])
	if uploaded == nil || settings.IsUnknown(uploaded["certificate"]) {
		return
	}
	at := path.Root("uploaded").AtName("certificate")
	chain, err := textfile.Certificates(settings.TextOf(uploaded["certificate"]))
	if err != nil {
		c.Diags.AddAttributeError(at, "Invalid certificate", "uploaded.certificate "+err.Error()+".")
		return
	}
	if textfile.HasDamagedCertificate(settings.TextOf(uploaded["certificate"])) {
		c.Diags.AddAttributeWarning(at, "A certificate of the chain is not uploaded",
			"uploaded.certificate contains a certificate that is cut off or damaged. Copy it again, from its BEGIN line to its END line.")
	}
	if textfile.BeginsWithIssuer(chain) {
		c.Diags.AddAttributeWarning(at, "The chain begins with a CA's certificate",
			"The first certificate in uploaded.certificate is treated as the node's own, but has issued a later one. Put the node's certificate first.")
	}
	warnOfUntrusted(ctx, c, c.Plan.Text("node"), "this certificate", chain)
}

func readCertificates(ctx context.Context, client *proxmox.Client, names map[string]string, refresh bool) ([]proxmox.Object, error) {
	return objects.OfNodes(ctx, client, names, func(node string) ([]proxmox.Object, error) {
		file, err := readCustomFile(ctx, client, node, refresh)
		if file == nil {
			return nil, err
		}
		config, err := objects.Read(ctx, client, nodeConfigPath, map[string]string{"node": node}, nil, refresh)
		if err != nil && !apierrors.IsPermission(err) {
			return nil, err // Without the privilege, the certificate is treated as uploaded.
		}
		found := proxmox.Object{"type": "uploaded", "fingerprint": file["fingerprint"], "notbefore": file["notbefore"], "notafter": file["notafter"]}
		if len(config) == 1 {
			names, has := strings.Fields(strings.ToLower(file["san"])), orderOfNode(config[0])
			certified := has.only(names)
			found["account"], found["domains"], found[certifiedKey] = has.account, strings.Join(has.domains, "\n"), certified.String()
			if len(names) > 0 && len(certified.domains) >= len(names) {
				found["type"] = "acme"
			}
		}
		return []proxmox.Object{found}, nil
	})
}

// readCustomFile returns PVE's description of a node's custom certificate, or nil if it has none.
func readCustomFile(ctx context.Context, client *proxmox.Client, node string, isCached bool) (proxmox.Object, error) {
	files, err := objects.Read(ctx, client, certificatesPath, map[string]string{"node": node}, nil, isCached)
	i := slices.IndexFunc(files, func(file proxmox.Object) bool { return file["filename"] == customFile })
	if err != nil || i < 0 {
		return nil, err
	}
	return files[i], nil
}

// certifiedKey is the key of the node's ACME settings without the domains that its certificate lacks. It is
// missing if the token may not read them.
const certifiedKey = "certified"

// reconcileCertificate keeps the type of a known certificate, and what it was ordered with. PVE does not record a
// certificate's origin, so an import treats it as ordered if all its names are ACME domains of the node. That is
// only a guess: domains may be left over next to an uploaded certificate.
func reconcileCertificate(known settings.Document, found proxmox.Object) {
	isSame, wasOrdered := known.Text("fingerprint") == found["fingerprint"], !settings.IsNull(known.Values["acme"])
	mayBeOrdered := isSame || found["domains"] != ""
	switch {
	case !settings.IsNull(known.Values["uploaded"]) && isSame:
		found["type"] = "uploaded"
	case wasOrdered && found[certifiedKey] != "" && mayBeOrdered:
		found["type"] = "acme"
	}
	last := found[certifiedKey]
	if wasOrdered && isSame {
		last = lastOrder(known.Values)
	}
	delete(found, lastOrderKey)
	if has := (order{found["account"], strings.Fields(found["domains"])}); found["type"] == "acme" && last != has.String() {
		found[lastOrderKey] = last
	}
}

// lastOrder returns what the certificate of a state was ordered with.
func lastOrder(state map[string]attr.Value) string {
	return cmp.Or(settings.TextOf(state[lastOrderKey]), orderOf(state["acme"]).String())
}

func writeCertificate(ctx context.Context, client *proxmox.Client, plan settings.Document, found proxmox.Object, params url.Values) error {
	if !settings.IsNull(plan.Values["acme"]) {
		return writeOrder(ctx, client, plan, found)
	}
	names := map[string]string{"node": plan.Text("node")}
	chain := canonicalChain(settings.TextOf(settings.Fields(plan.Values["uploaded"])["certificate"]))
	upload := url.Values{"certificates": {chain}, "force": {codec.FormatBool(found != nil)}, "restart": {"1"}}
	if params.Has("key") {
		key, err := textfile.PrivateKey(params.Get("key"))
		if err != nil {
			return fmt.Errorf("private_key_wo %w", err)
		}
		upload.Set("key", key)
	}
	_, err := client.Objects.Change(ctx, http.MethodPost, customPath, names, upload)
	if !apierrors.IsLostResponse(err) {
		return err
	}
	now, readErr := readCertificates(ctx, client, names, false)
	if readErr == nil && len(now) == 1 && now[0]["fingerprint"] == fingerprintOf(chain) {
		return nil
	}
	return errors.Join(err, readErr)
}

// deleteCertificate deletes the domains before the certificate, without which a refresh would forget them.
func deleteCertificate(ctx context.Context, client *proxmox.Client, state settings.Document) error {
	node := state.Text("node")
	if !settings.IsNull(state.Values["acme"]) {
		if err := changeDomains(ctx, client, node, func(acmeKeys) acmeKeys { return nil }); err != nil {
			return err
		}
	}
	return client.Retry(ctx, func() (again bool, err error) {
		err = client.Objects.Delete(ctx, customPath, map[string]string{"node": node}, url.Values{"restart": {"1"}})
		if !apierrors.IsLostResponse(err) {
			return false, err
		}
		left, readErr := readCustomFile(ctx, client, node, false)
		if readErr == nil && left == nil {
			return false, nil
		}
		return readErr == nil, err
	})
}
