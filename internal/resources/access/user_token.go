package access

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/inuse"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/textfile"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

var userToken = objects.Kind{
	Name: "user_token", Noun: "token", ID: "{user_id}!{name}",
	Doc: "Manages an API token of a user.\n\nProxmox VE returns the secret only once, at creation. It is stored in the state, or in " +
		"`secret_file` instead. The secret of an imported token is null until a change of `rotate_when` recreates the token.",
	List: usersPath, Query: withTokens, Parent: &objects.Parent{Item: userPath, Children: tokensOf},
	Item: tokenPath, CreatePath: tokenPath, Lookup: objects.ItemOnChange, Updates: objects.UnsetByEmpty,
	Adjust: keepDefaultExpiry, Check: checkToken, KeepResponse: saveSecret, Recreatable: true, Deletion: objects.Deletion{Warn: checkTokenDeletion, Users: []objects.Use{{Find: aclEntriesOfToken}}},
	Settings: settings.Group{Arrange: planSecret, Settings: []settings.Setting{
		{
			Name: "user_id", Key: "userid", Place: settings.Whole{}, Source: settings.Required, Fixed: true,
			Form: userID, Doc: "The user that the token belongs to, such as `ann@pve`.",
		},
		{
			Name: "name", Key: "tokenid", Place: settings.Whole{}, Source: settings.Required, Fixed: true,
			Form: settings.Text{Validators: []validator.String{validators.TokenName()}}, Doc: "The token's name.",
		},
		{
			Name: "privilege_separation", Key: "privsep", Place: settings.Whole{}, Absent: types.BoolValue(true), Form: settings.Boolean{},
			Doc: "Whether the token is limited to the permissions that `proxmox_acl` grants to the token itself. A token never has more " +
				"permissions than its user. If `false`, the token has all permissions of its user.",
		},
		{Name: "expires_at", Key: "expire", Place: settings.Whole{}, Absent: never, Form: timestamp, Doc: "When the token expires, such as `2027-01-31T00:00:00Z`. Defaults to never. If the cluster's `token_policy` has `default_to_max_lifetime`, a new token gets that lifetime instead, and an existing one keeps its expiry."},
		{Name: "comment", Key: "comment", Place: settings.Whole{}, Form: userText, Doc: "What the token is for."},
		{
			Name: "rotate_when", Source: settings.Local, Fixed: true, Form: settings.Text{},
			Doc: "An arbitrary value; changing it recreates the token with a new secret. Proxmox VE deletes the old token's ACL entries, and each `proxmox_acl` whose `principal` refers to `token_id` is recreated.",
		},
		{
			Name: "secret_file", Source: settings.Local, Fixed: true, Form: settings.Text{},
			Doc: "A file on the machine that runs Terraform, to which the secret is written instead of the state. Its mode is 0600; on Windows it " +
				"gets the permissions of its directory.",
		},
		{Name: "token_id", Key: "full-tokenid", Place: settings.Whole{}, Source: settings.Reported, Policy: settings.Keep, Form: settings.Text{Stored: inuse.UserIDs}, Doc: "The token's full id, such as `ann@pve!ci`."},
		{Name: "secret", Key: "value", Place: settings.Whole{}, Source: settings.Reported, Policy: settings.Keep, Form: settings.Text{Sensitive: true}, Doc: "The token's secret. Null if `secret_file` is set, and after an import."},
	}},
}

const tokenPath = userPath + "/token/{tokenid}"

// tokensOf returns the tokens of a user in the list, or the token of a single-token response.
func tokensOf(user proxmox.Object) []proxmox.Object {
	tokens := []proxmox.Object{user}
	if user["tokenid"] == "" {
		tokens = proxmox.NestedObjects(user["tokens"])
	}
	for _, token := range tokens {
		token["userid"] = user["userid"]
		token["full-tokenid"] = user["userid"] + "!" + token["tokenid"]
	}
	return tokens
}

// planSecret plans the secret as unknown only for a new token without secret_file.
func planSecret(config, planned, prior map[string]attr.Value) {
	switch {
	case prior != nil:
		planned["secret"] = prior["secret"]
	case settings.IsKnown(config["secret_file"]):
		planned["secret"] = types.StringNull()
	}
}

// checkToken rejects what would fail at apply, and a lockout of the provider's own token.
func checkToken(ctx context.Context, c *objects.Change) {
	file := c.Plan.Text("secret_file")
	if _, err := os.Stat(filepath.Dir(file)); file != "" && err != nil {
		c.Diags.AddAttributeError(path.Root("secret_file"), "The directory of secret_file does not exist", err.Error()+". Create the directory first.")
	} else if file != "" && file != c.State.Text("secret_file") && !mayOverwrite(file) {
		c.Diags.AddAttributeError(path.Root("secret_file"), "Cannot write the token's secret: secret_file would overwrite an unrelated file", file+" does not contain a token secret, and is not overwritten. "+
			"Set secret_file to another path, or delete the file.")
	}
	if c.Plan.Text("user_id") == rootUser || c.State.Text("user_id") == rootUser {
		requireRoot(ctx, c, "manage the API tokens of "+rootUser)
	}
	checkUnseparated(ctx, c)
	if !c.State.Exists() || c.Deletes {
		return
	}
	if comment := c.Plan.Values["comment"]; userText.Print(c.State.Values["comment"]) != "" && !comment.IsUnknown() && userText.Print(comment) == "" {
		if version, err := c.Client.Cluster.Version(ctx); err == nil && !version.AtLeast(9, 1) {
			c.Diags.AddAttributeError(path.Root("comment"), "The comment of a token cannot be emptied", fmt.Sprintf("Removing a token's comment needs Proxmox VE 9.1 or later, "+
				"and the cluster runs %s. Set another comment instead.", version))
		}
	}
	_, me := c.Client.Caller()
	switch token := tokenID(c.State); {
	case token == me && cannotLogIn(c.Plan):
		addLockout(c, "The provider authenticates with this token.")
	case token == me && !settings.IsFalse(c.Plan.Values["privilege_separation"]):
		rejectLockout(ctx, c, "/access/groups", "User.Modify", func(me *caller) { me.separated = true })
	}
}

// checkUnseparated checks the privileges that PVE 9.3 requires for a token without privilege separation,
// unless its own user has logged in with a password.
func checkUnseparated(ctx context.Context, c *objects.Change) {
	owner := c.Plan.Text("user_id")
	user, token := c.Client.Caller()
	mayBeOwner := token == "" && (owner == user || owner == "")
	if !settings.IsFalse(c.Plan.Values["privilege_separation"]) || mayBeOwner {
		return
	}
	if version, err := c.Client.Cluster.Version(ctx); err != nil || !version.AtLeast(9, 3) {
		return
	}
	use := tfbase.Use{Capability: "user_token.unseparated", Action: "manage a token without privilege separation"}
	if _, realm, ok := strings.CutLast(owner, "@"); ok {
		use.Scope = privileges.Scope{"realm": {realm}}
	}
	use.Check(ctx, c.Client, c.Diags)
}

// keepDefaultExpiry keeps an expiry that is not configured if the token policy fills one in. PVE would reject its removal.
func keepDefaultExpiry(ctx context.Context, c *objects.Change) {
	removesExpiry := c.State.Text("expires_at") != "" && settings.IsNull(c.Plan.Values["expires_at"])
	if !removesExpiry {
		return
	}
	fills, err := c.Client.View.FillsTokenExpiry(ctx)
	explain.AddWarningAs(c.Diags, "An API token keeps its expiry until the token policy can be read", "read the cluster's token policy", err)
	if fills || err != nil {
		c.Plan.Values["expires_at"] = c.State.Values["expires_at"]
	}
}

func tokenID(token settings.Document) string { return token.Text("user_id") + "!" + token.Text("name") }

// checkTokenDeletion rejects deleting the provider's own token, or one that would get no successor.
func checkTokenDeletion(ctx context.Context, c *objects.Change) {
	checkSuccessor(ctx, c)
	token := tokenID(c.State)
	if _, me := c.Client.Caller(); token == me {
		addLockout(c, "The provider authenticates with this token.")
	}
}

// aclEntriesOfToken returns the ACL entries that are deleted with a token.
func aclEntriesOfToken(ctx context.Context, c *objects.Change) ([]objects.User, objects.Effect) {
	token := tokenID(c.State)
	own := inuse.UserIDs.Encode(token)
	entries, effect := inuse.ACLEntriesOf(ctx, c, "token "+token, func(line proxmox.Object) bool { return line["principal"] == own })
	effect.IsReplacedAlong = true
	return entries, effect
}

// tokenSecret matches the content of a file that saveSecret wrote.
var tokenSecret = lazyregexp.New(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\n$`)

// mayOverwrite reports whether a file may be overwritten: it does not exist, or contains a token
// secret, as it does when a token is recreated.
func mayOverwrite(file string) bool {
	content, err := textfile.Read(file)
	if err != nil {
		return os.IsNotExist(err)
	}
	return tokenSecret.MatchString(content)
}

// saveSecret writes the secret of a new token to its file.
func saveSecret(token settings.Document, reported proxmox.Object) error {
	file := token.Text("secret_file")
	if file == "" {
		return nil
	}
	if !mayOverwrite(file) {
		return fmt.Errorf("%s does not contain a token secret, and is not overwritten: recreate the token with another secret_file", file)
	}
	if err := os.Remove(file); err != nil && !os.IsNotExist(err) {
		return fmt.Errorf("cannot write the secret: %w", err) // Writing to an existing file would keep its mode.
	}
	return os.WriteFile(file, []byte(reported["value"]+"\n"), 0o600)
}
