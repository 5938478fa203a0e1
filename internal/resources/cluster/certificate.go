package cluster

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

	"terraform-provider-proxmox/internal/framework"
	"terraform-provider-proxmox/internal/framework/objects"
	"terraform-provider-proxmox/internal/framework/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/textfile"
)

var certificate = objects.Kind{
	Name: "certificate", Noun: "certificate of node", ID: "{node}",
	Doc: "The certificate that a node shows to browsers and API clients instead of the one that the cluster signs: uploaded, or ordered by ACME. " +
		"Without it the node goes back to that. Its API restarts with each change. " +
		"A provider that reaches this very node with `tls_fingerprint` has to know the new certificate from then on.",
	List: certificatesPath, Item: certificatesPath, Uses: map[string]string{"node": "node"}, Types: []string{"uploaded", "acme"},
	Calls: &objects.Calls{Read: readCertificates, Write: writeCertificate, Delete: deleteCertificate}, Check: checkCertificate, Tasks: []string{"acmenewcert"},
	Settings: settings.Group{
		Settings: []settings.Setting{
			nodeSetting,
			{
				Name: "fingerprint", Key: "fingerprint", Place: settings.Whole{}, Source: settings.Reported, Form: settings.Text{},
				Doc: "The certificate's SHA-256 fingerprint, as `tls_fingerprint` of the provider takes it.",
			},
		},
		Groups: []*settings.Group{
			{
				Name: "uploaded", Doc: "A certificate that you have.",
				Settings: []settings.Setting{
					{Name: "certificate", Source: settings.Local, Form: settings.Text{Validators: []validator.String{certificateAlone}}, Doc: "The certificate in PEM, with the chain that leads to its authority and without its key. Required."},
					{
						Name: "private_key_wo", Key: "key", Place: settings.Whole{}, Source: settings.Secret, Form: settings.Text{Validators: []validator.String{framework.PrivateKey()}},
						Doc: "Its private key in PEM, without a passphrase, which is in no state and no plan. It is sent with a new resource and when `private_key_wo_version` changes.",
					},
					{Name: "private_key_wo_version", Source: settings.Local, Form: settings.Integer{}, Doc: "Another number has `private_key_wo` sent again: change it with a certificate that has a new key."},
				},
			},
			{
				Name: "acme", Doc: "A certificate that the node orders by ACME, and renews by itself before it ends.",
				Settings: []settings.Setting{
					{
						Name: "account", Key: "account", Place: settings.Whole{}, Form: settings.Text{}, Absent: types.StringValue("default"),
						Doc: "The ACME account that orders it. Default: `default`.",
					},
					{
						Name: "domains", Key: "domains", Place: settings.Whole{}, Source: settings.Required, Form: settings.Items{Of: &certificateDomain},
						Doc: "The domains that it is for, six at most.",
					},
				},
			},
		},
		Arrange: arrangeCertificate,
	},
}

var certificateAlone = framework.NoPrivateKey("Give the certificates alone here, since this attribute is shown in plans and stored in the state. " +
	"A file with both can be given as private_key_wo.")

var certificateDomain = settings.Group{Settings: []settings.Setting{
	{Name: "domain", Place: settings.Prop{Name: "domain", Bare: true}, Source: settings.Required, Form: settings.Text{Fold: strings.ToLower}, Doc: "The domain."},
	{Name: "plugin", Place: settings.Prop{Name: "plugin"}, Form: settings.Text{}, Doc: "The `proxmox_acme_plugin` that proves it. Default: a web server on port 80 of the node."},
	{Name: "alias", Place: settings.Prop{Name: "alias"}, Form: settings.Text{}, Doc: "Another domain, in whose DNS it is proven."},
}}

const (
	certificatesPath = "/nodes/{node}/certificates/info"
	customPath       = "/nodes/{node}/certificates/custom"
	orderPath        = "/nodes/{node}/certificates/acme/certificate"
	nodeConfigPath   = "/nodes/{node}/config"
	customFile       = "pveproxy-ssl.pem"
	mostDomains      = 6
)

// arrangeCertificate plans the fingerprint: that of the configured certificate, or one that
// only the authority can tell.
func arrangeCertificate(config, planned, held map[string]attr.Value) {
	uploaded := settings.Fields(planned["uploaded"])["certificate"]
	switch {
	case settings.IsKnown(uploaded):
		planned["fingerprint"] = types.StringValue(fingerprintOf(settings.TextOf(uploaded)))
	case !settings.IsNull(config["uploaded"]), !settings.IsSame(planned["acme"], held["acme"]):
		planned["fingerprint"] = types.StringUnknown()
	}
}

// canonicalChain is a chain as PVE reads it, however it was saved; "" for what the plan rejects.
func canonicalChain(content string) string {
	chain, _ := textfile.Certificates(content)
	return chain
}

// fingerprintOf is that of the first certificate in a chain, "" where there is none.
func fingerprintOf(chain string) string {
	block, _ := pem.Decode([]byte(canonicalChain(chain)))
	if block == nil {
		return ""
	}
	return strings.ReplaceAll(fmt.Sprintf("% X", sha256.Sum256(block.Bytes)), " ", ":")
}

// checkCertificate refuses what is none, and warns of one that the provider will not take
// from the node that it asks.
func checkCertificate(ctx context.Context, c *objects.Change) {
	domains, _ := settings.Fields(c.Plan.Values["acme"])["domains"].(types.Set)
	if len(domains.Elements()) > mostDomains {
		c.Diags.AddAttributeError(path.Root("acme").AtName("domains"), "Too many domains", fmt.Sprintf("Proxmox VE takes %d.", mostDomains))
	}
	uploaded := settings.Fields(c.Plan.Values["uploaded"])
	if uploaded == nil || uploaded["certificate"] != nil && uploaded["certificate"].IsUnknown() {
		return
	}
	at := path.Root("uploaded").AtName("certificate")
	chain, err := textfile.Certificates(settings.TextOf(uploaded["certificate"]))
	if err != nil {
		c.Diags.AddAttributeError(at, "Not a certificate", "uploaded.certificate "+err.Error()+".")
		return
	}
	block, _ := pem.Decode([]byte(chain))
	parsed, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		c.Diags.AddAttributeError(at, "Not a certificate", "The first block of its PEM cannot be read: "+err.Error()+".")
		return
	}
	status, err := c.Client.Cluster.Status(ctx)
	if err != nil {
		return // Who may not see which node answers is not warned.
	}
	answers := slices.ContainsFunc(status.Nodes, func(n proxmox.ClusterNode) bool { return n.Local && n.Name == c.Plan.Text("node") })
	if name := c.Client.EndpointName(); answers && parsed.VerifyHostname(name) != nil {
		c.Diags.AddAttributeWarning(at, "The provider may not reach the node any more", fmt.Sprintf(
			"It reaches %s as %s, which the certificate does not name. Once the node has it, take a name that it has as endpoint, or pin it with tls_fingerprint = %q.",
			c.Plan.Text("node"), name, fingerprintOf(settings.TextOf(uploaded["certificate"]))))
	}
}

func readCertificates(ctx context.Context, client *proxmox.Client, names map[string]string, _ bool) ([]proxmox.Object, error) {
	return ofNodes(ctx, client, names, func(node string) ([]proxmox.Object, error) {
		at := map[string]string{"node": node}
		files, err := client.Objects.Read(ctx, certificatesPath, at, nil)
		i := slices.IndexFunc(files, func(file proxmox.Object) bool { return file["filename"] == customFile })
		if err != nil || i < 0 {
			return nil, err
		}
		config, err := client.Objects.Read(ctx, nodeConfigPath, at, nil)
		if err != nil && !apierrors.IsPermission(err) {
			return nil, err // Who may not read it has certificates uploaded.
		}
		found := proxmox.Object{"type": "uploaded", "fingerprint": files[i]["fingerprint"]}
		if len(config) == 1 && len(domainKeys(config[0])) > 0 {
			found["type"] = "acme"
			found["account"], found["domains"] = ordered(config[0], strings.Fields(strings.ToLower(files[i]["san"])))
		}
		return []proxmox.Object{found}, nil
	})
}

// domainKeys are the keys of a node's configuration that have something to do with ACME.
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

// ordered is what a node orders its certificate with. Domains that the certificate has not
// got are yet to be ordered.
func ordered(config proxmox.Object, has []string) (account, domains string) {
	var lines []string
	for _, key := range domainKeys(config) {
		if key != "acme" {
			lines = append(lines, config[key])
		}
	}
	account, _ = settings.Prop{Name: "account"}.Get(config["acme"])
	plain, _ := settings.Prop{Name: "domains"}.Get(config["acme"])
	lines = append(lines, strings.Split(plain, ";")...)
	lines = slices.DeleteFunc(lines, func(line string) bool {
		domain, _ := settings.Prop{Name: "domain", Bare: true}.Get(line)
		return !slices.Contains(has, strings.ToLower(domain))
	})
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
		_, err := client.Objects.Change(ctx, http.MethodPost, orderPath, names, url.Values{"force": {force}})
		return err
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
	if !apierrors.IsLostAnswer(err) {
		return err
	}
	now, lookErr := readCertificates(ctx, client, names, false)
	if lookErr == nil && len(now) == 1 && now[0]["fingerprint"] == fingerprintOf(chain) {
		return nil
	}
	return errors.Join(err, lookErr)
}

// writeDomains writes down what the node is to order.
func writeDomains(ctx context.Context, client *proxmox.Client, names map[string]string, acme map[string]attr.Value) error {
	wanted := map[string]string{"acme": "account=" + cmp.Or(settings.TextOf(acme["account"]), "default")}
	for i, line := range strings.Split(settings.Items{Of: &certificateDomain}.Print(acme["domains"]), "\n") {
		wanted["acmedomain"+strconv.Itoa(i)] = line
	}
	return changeDomains(ctx, client, names, wanted)
}

// changeDomains makes what a node's configuration says of ACME what is wanted, and looks
// whether it is.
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
		return apierrors.IsLostAnswer(err) || apierrors.IsDigestMismatch(err), err
	})
}

// deleteCertificate deletes the certificate first: one without domains would be taken for
// one that was uploaded.
func deleteCertificate(ctx context.Context, client *proxmox.Client, state settings.Document) error {
	names := map[string]string{"node": state.Text("node")}
	err := client.Objects.Delete(ctx, customPath, names, url.Values{"restart": {"1"}})
	if apierrors.IsLostAnswer(err) {
		if left, lookErr := readCertificates(ctx, client, names, false); lookErr == nil && len(left) == 0 {
			err = nil
		}
	}
	if err != nil || settings.IsNull(state.Values["acme"]) {
		return err
	}
	return changeDomains(ctx, client, names, nil)
}
