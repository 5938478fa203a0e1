package node

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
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
	Reconcile: reconcileCertificate, Deletion: objects.Deletion{Warn: warnOfFallback},
	Settings: settings.Group{
		Settings: []settings.Setting{
			rows.NodeSetting,
			{
				Name: "fingerprint", Key: "fingerprint", Place: settings.Whole{}, Source: settings.Reported, Form: settings.Text{},
				Doc: "The certificate's SHA-256 fingerprint, in the format of the provider's `tls_fingerprint`.",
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
)

// planFingerprint plans the fingerprint: that of the configured certificate, or unknown for a
// new order.
func planFingerprint(config, planned, prior map[string]attr.Value) {
	uploaded := settings.Fields(planned["uploaded"])["certificate"]
	switch {
	case settings.IsKnown(uploaded):
		planned["fingerprint"] = types.StringValue(fingerprintOf(settings.TextOf(uploaded)))
	case !settings.IsNull(config["uploaded"]), !settings.IsSame(planned["acme"], prior["acme"]):
		planned["fingerprint"] = types.StringUnknown()
	}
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
	return strings.ReplaceAll(fmt.Sprintf("% X", sha256.Sum256(block.Bytes)), " ", ":")
}

// checkCertificate rejects an invalid certificate, and warns of one that the provider would not
// trust on its endpoint.
func checkCertificate(ctx context.Context, c *objects.Change) {
	domains, _ := settings.Fields(c.Plan.Values["acme"])["domains"].(types.Set)
	if len(domains.Elements()) > maxDomains {
		c.Diags.AddAttributeError(path.Root("acme").AtName("domains"), "Too many domains for an ACME certificate", fmt.Sprintf("Proxmox VE accepts at most %d.", maxDomains))
	}
	warnOfOrder(ctx, c)
	warnOfUnshownDomains(ctx, c)
	uploaded := settings.Fields(c.Plan.Values["uploaded"])
	if uploaded == nil || uploaded["certificate"] != nil && uploaded["certificate"].IsUnknown() {
		return
	}
	at := path.Root("uploaded").AtName("certificate")
	chain, err := textfile.Certificates(settings.TextOf(uploaded["certificate"]))
	if err != nil {
		c.Diags.AddAttributeError(at, "Invalid certificate", "uploaded.certificate "+err.Error()+".")
		return
	}
	block, _ := pem.Decode([]byte(chain))
	if _, err := x509.ParseCertificate(block.Bytes); err != nil {
		c.Diags.AddAttributeError(at, "Invalid certificate", "The first PEM block cannot be parsed: "+err.Error()+".")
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

func readCertificates(ctx context.Context, client *proxmox.Client, names map[string]string, _ bool) ([]proxmox.Object, error) {
	return objects.OfNodes(ctx, client, names, func(node string) ([]proxmox.Object, error) {
		at := map[string]string{"node": node}
		files, err := client.Objects.Read(ctx, certificatesPath, at, nil)
		i := slices.IndexFunc(files, func(file proxmox.Object) bool { return file["filename"] == customFile })
		if err != nil || i < 0 {
			return nil, err
		}
		config, err := client.Objects.Read(ctx, nodeConfigPath, at, nil)
		if err != nil && !apierrors.IsPermission(err) {
			return nil, err // Without the privilege, the certificate is treated as uploaded.
		}
		found := proxmox.Object{"type": "uploaded", "fingerprint": files[i]["fingerprint"]}
		if len(config) == 1 {
			names := strings.Fields(strings.ToLower(files[i]["san"]))
			found["account"], found["domains"] = acmeSettings(config[0], names)
			found[certifiedNames] = strings.Join(names, " ")
			if len(orderedDomains(config[0])) > 0 {
				found[hasDomains] = "1"
			}
			if len(names) > 0 && len(strings.Fields(found["domains"])) >= len(names) {
				found["type"] = "acme"
			}
		}
		return []proxmox.Object{found}, nil
	})
}

const (
	// hasDomains is the key that marks a node with ACME domains.
	hasDomains = "has-domains"
	// certifiedNames is the key of the names in the node's certificate.
	certifiedNames = "certified-names"
)

// reconcileCertificate keeps the type of a known certificate. PVE does not record a certificate's
// origin, so an import treats it as ordered if all its names are ACME domains of the node. That is
// only a guess: domains may be left over next to an uploaded certificate, and an order for new
// domains may have failed.
func reconcileCertificate(known settings.Document, found proxmox.Object) {
	switch {
	case !settings.IsNull(known.Values["uploaded"]) && known.Text("fingerprint") == found["fingerprint"]:
		found["type"] = "uploaded"
	case !settings.IsNull(known.Values["acme"]) && found[hasDomains] != "":
		found["type"] = "acme"
		if awaitsOrder(known, found) {
			found["domains"] = ""
		}
	}
}

// awaitsOrder reports whether the node still has the known certificate although its ACME settings have
// another account, fewer domains or another challenge, as after a failed order. None of the domains then
// counts as ordered until there is a new certificate.
func awaitsOrder(known settings.Document, found proxmox.Object) bool {
	if known.Text("fingerprint") != found["fingerprint"] {
		return false
	}
	acme := settings.Fields(known.Values["acme"])
	ordered, _ := acme["domains"].(types.Set)
	if ordered.IsNull() || !isSameAccount(acme, found) {
		return true
	}
	form := settings.Items{Of: &certificateDomain}
	actual, _ := form.Parse(found["domains"]) // The refresh reports what cannot be parsed.
	configured := strings.Split(strings.ToLower(form.Print(actual)), "\n")
	return slices.ContainsFunc(strings.Split(strings.ToLower(form.Print(ordered)), "\n"), func(line string) bool {
		return slices.Contains(strings.Fields(found[certifiedNames]), domainOf(line)) && !slices.Contains(configured, line)
	})
}

func isSameAccount(acme map[string]attr.Value, found proxmox.Object) bool {
	return cmp.Or(found["account"], "default") == cmp.Or(settings.TextOf(acme["account"]), "default")
}

// domainOf returns the domain of a property string, in lower case.
func domainOf(line string) string {
	domain, _ := settings.Prop{Name: "domain", Bare: true}.Get(line)
	return strings.ToLower(domain)
}

// domainKeys returns the ACME keys of a node's configuration.
func domainKeys(config proxmox.Object) []string {
	var keys []string
	for key, value := range config {
		if strings.HasPrefix(key, "acme") && value != "" {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

// orderedDomains returns the ACME domains of a node's configuration, each as a property string.
func orderedDomains(config proxmox.Object) []string {
	var lines []string
	for _, key := range domainKeys(config) {
		if key != "acme" {
			lines = append(lines, config[key])
		}
	}
	plain, _ := settings.Prop{Name: "domains"}.Get(config["acme"])
	return append(lines, strings.FieldsFunc(plain, func(r rune) bool { return r == ';' })...)
}

// acmeSettings returns a node's ACME account, and those of its domains that the certificate has. The
// others have yet to be ordered.
func acmeSettings(config proxmox.Object, has []string) (account, domains string) {
	account, _ = settings.Prop{Name: "account"}.Get(config["acme"])
	lines := slices.DeleteFunc(orderedDomains(config), func(line string) bool { return !slices.Contains(has, domainOf(line)) })
	return account, strings.Join(lines, "\n")
}

func writeCertificate(ctx context.Context, client *proxmox.Client, plan settings.Document, found proxmox.Object, params url.Values) error {
	names := map[string]string{"node": plan.Text("node")}
	force := "0"
	if found != nil {
		force = "1"
	}
	if acme := settings.Fields(plan.Values["acme"]); acme != nil {
		if err := writeDomains(ctx, client, names, acme); err != nil {
			return err
		}
		if found != nil && !params.Has("domains") && isSameAccount(acme, found) {
			return nil // The certificate is up to date, and authorities rate-limit orders.
		}
		return client.Objects.RunTask(ctx, proxmox.NodeTask{
			Method: http.MethodPost, Path: orderPath, Node: names["node"], Params: url.Values{"force": {force}}, Type: "acmenewcert",
		})
	}
	chain := canonicalChain(settings.TextOf(settings.Fields(plan.Values["uploaded"])["certificate"]))
	upload := url.Values{"certificates": {chain}, "force": {force}, "restart": {"1"}}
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

// writeDomains writes the ACME account and domains to the node's configuration.
func writeDomains(ctx context.Context, client *proxmox.Client, names map[string]string, acme map[string]attr.Value) error {
	wanted := map[string]string{"acme": "account=" + cmp.Or(settings.TextOf(acme["account"]), "default")}
	for i, line := range strings.Split(settings.Items{Of: &certificateDomain}.Print(acme["domains"]), "\n") {
		wanted["acmedomain"+strconv.Itoa(i)] = line
	}
	return changeDomains(ctx, client, names, wanted)
}

// changeDomains replaces the ACME keys of a node's configuration. After a lost response or a
// concurrent change it reads them again.
func changeDomains(ctx context.Context, client *proxmox.Client, names, wanted map[string]string) error {
	return client.Retry(ctx, func() (again bool, err error) {
		found, err := client.Objects.Read(ctx, nodeConfigPath, names, nil)
		if err != nil || len(found) != 1 {
			return false, err
		}
		params := url.Values{}
		for key, value := range wanted {
			if found[0][key] != value {
				params.Set(key, value)
			}
		}
		gone := slices.DeleteFunc(domainKeys(found[0]), func(key string) bool { return wanted[key] != "" })
		if len(params)+len(gone) == 0 {
			return false, nil
		}
		if len(gone) > 0 {
			params.Set("delete", strings.Join(gone, ","))
		}
		if digest := found[0]["digest"]; digest != "" {
			params.Set("digest", digest)
		}
		_, err = client.Objects.Change(ctx, http.MethodPut, nodeConfigPath, names, params)
		return apierrors.IsLostResponse(err) || apierrors.IsDigestMismatch(err), err
	})
}

// deleteCertificate deletes the certificate before the domains: without them it would be treated as
// uploaded.
func deleteCertificate(ctx context.Context, client *proxmox.Client, state settings.Document) error {
	names := map[string]string{"node": state.Text("node")}
	err := client.Objects.Delete(ctx, customPath, names, url.Values{"restart": {"1"}})
	if apierrors.IsLostResponse(err) {
		if left, readErr := readCertificates(ctx, client, names, false); readErr == nil && len(left) == 0 {
			err = nil
		}
	}
	if err != nil || settings.IsNull(state.Values["acme"]) {
		return err
	}
	return changeDomains(ctx, client, names, nil)
}
