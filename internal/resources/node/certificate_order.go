package node

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// order is what PVE orders and renews a node's certificate with.
type order struct {
	// account is "" for the default one.
	account string
	// domains are property strings.
	domains []string
}

var domainsForm = settings.Items{Of: &certificateDomain}

// orderOf returns the order of a known acme attribute.
func orderOf(acme attr.Value) order {
	fields := settings.Fields(acme)
	return order{settings.TextOf(fields["account"]), strings.Fields(domainsForm.Print(fields["domains"]))}
}

// orderOfNode returns the order in a node's configuration.
func orderOfNode(config proxmox.Object) order {
	account, _ := settings.Prop{Name: "account"}.Get(config["acme"])
	plain, _ := settings.Prop{Name: "domains"}.Get(config["acme"])
	found := order{account, strings.FieldsFunc(plain, func(r rune) bool { return r == ';' })}
	for _, key := range slices.Sorted(maps.Keys(acmeKeysOf(config))) {
		if key != "acme" {
			found.domains = append(found.domains, config[key])
		}
	}
	return found
}

func (o order) accountName() string { return cmp.Or(o.account, "default") }

// String returns the same text for all spellings of an order.
func (o order) String() string {
	words := make([]string, len(o.domains))
	for i, line := range o.domains {
		words[i] = canonicalDomain(line)
	}
	slices.Sort(words)
	return strings.Join(slices.Insert(words, 0, "account="+o.accountName()), " ")
}

// canonicalDomain returns the same text for all spellings of a domain with its plugin and alias.
func canonicalDomain(line string) string {
	text := domainOf(line)
	if plugin := pluginOf(line); plugin != standalone {
		text += ",plugin=" + plugin
	}
	if alias, _ := (settings.Prop{Name: "alias"}).Get(line); alias != "" {
		text += ",alias=" + strings.ToLower(alias)
	}
	return text
}

// only returns the order without the domains that are not in names.
func (o order) only(names []string) order {
	o.domains = slices.DeleteFunc(slices.Clone(o.domains), func(line string) bool { return !slices.Contains(names, domainOf(line)) })
	return o
}

// domainOf returns the domain of a property string, in lower case.
func domainOf(line string) string {
	domain, _ := settings.Prop{Name: "domain", Bare: true}.Get(line)
	return strings.ToLower(domain)
}

// standalone is the plugin that always exists.
const standalone = "standalone"

func pluginOf(line string) string {
	plugin, _ := settings.Prop{Name: "plugin"}.Get(line)
	return cmp.Or(plugin, standalone)
}

// acmeKeys are the ACME keys of a node's configuration, with their values.
type acmeKeys map[string]string

func acmeKeysOf(config proxmox.Object) acmeKeys {
	keys := acmeKeys{}
	for key, value := range config {
		if strings.HasPrefix(key, "acme") && value != "" {
			keys[key] = value
		}
	}
	return keys
}

// rewritten returns the keys for a known acme attribute. A domain that stays keeps the options that have no attribute.
func (k acmeKeys) rewritten(acme attr.Value) acmeKeys {
	keys := acmeKeys{"acme": "account=" + orderOf(acme).accountName()}
	old := strings.Join(orderOfNode(proxmox.Object(k)).domains, "\n")
	for i, line := range strings.Split(domainsForm.Rewrite(old, settings.Field(acme, "domains")), "\n") {
		keys["acmedomain"+strconv.Itoa(i)] = line
	}
	return keys
}

// ordersCertificate reports whether the plan of an ACME certificate needs a new one.
func ordersCertificate(plan settings.Document) bool { return plan.Values["fingerprint"].IsUnknown() }

// writeOrder writes the planned ACME settings to the node, and orders a certificate if that is planned. If the order
// fails, the node gets its previous settings back: PVE would use the new ones for each renewal.
func writeOrder(ctx context.Context, client *proxmox.Client, plan settings.Document, found proxmox.Object) error {
	node := plan.Text("node")
	var before, wanted acmeKeys
	err := changeDomains(ctx, client, node, func(has acmeKeys) acmeKeys {
		wanted = has.rewritten(plan.Values["acme"])
		if before == nil || !maps.Equal(has, wanted) { // Otherwise an earlier attempt has worked.
			before = has
		}
		return wanted
	})
	failedBeforeTimeout := err != nil && ctx.Err() == nil
	if before == nil || !ordersCertificate(plan) || failedBeforeTimeout {
		return err
	}
	if err == nil {
		err = client.Objects.RunTask(ctx, proxmox.NodeTask{
			Method: http.MethodPost, Path: orderPath, Node: node, Params: url.Values{"force": {codec.FormatBool(found != nil)}}, Type: "acmenewcert",
		})
	}
	if err == nil {
		return nil
	}
	ctx, cancel := objects.Undoing(ctx)
	defer cancel()
	stopOrder(ctx, client, err)
	if file, _ := readCustomFile(ctx, client, node, false); file != nil && file["fingerprint"] != found["fingerprint"] {
		return objects.UnfinishedError{Err: err} // The order failed only after it had installed the certificate.
	}
	failure := changeDomains(ctx, client, node, func(has acmeKeys) acmeKeys {
		if maps.Equal(has, wanted) {
			return before
		}
		return has // Somebody else has changed them since.
	})
	return objects.NotRestored(err, "ACME domains of the node", "Apply again, or correct them under System > Certificates of the node.", failure)
}

// stopOrder stops the task of an order that timed out or was interrupted, which would otherwise replace the
// certificate after the apply. If that fails, the next refresh shows the new certificate.
func stopOrder(ctx context.Context, client *proxmox.Client, cause error) {
	interrupted, isInterrupted := errors.AsType[*apierrors.InterruptedError](cause)
	if !isInterrupted || interrupted.UPID.Node == "" || client.Tasks.Stop(ctx, interrupted.UPID) != nil {
		return
	}
	_, _ = client.Tasks.Wait(ctx, interrupted.UPID, proxmox.WaitOptions{WhileOnline: true})
}

// changeDomains replaces the ACME keys of a node's configuration with what change returns for them. After a
// lost response or a concurrent change it reads them again.
func changeDomains(ctx context.Context, client *proxmox.Client, node string, change func(has acmeKeys) acmeKeys) error {
	names := map[string]string{"node": node}
	return client.Retry(ctx, func() (again bool, err error) {
		found, err := client.Objects.Read(ctx, nodeConfigPath, names, nil)
		if err != nil || len(found) != 1 {
			return false, err
		}
		has := acmeKeysOf(found[0])
		wanted, params := change(has), url.Values{}
		for key, value := range wanted {
			if has[key] != value {
				params.Set(key, value)
			}
		}
		gone := slices.DeleteFunc(slices.Sorted(maps.Keys(has)), func(key string) bool { return wanted[key] != "" })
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
