package access

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-validators/setvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/inuse"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

var user = objects.Kind{
	Name: "user", Noun: "user", Plural: "users", ID: "{user_id}",
	Doc: "Manages a user.\n\nDestroying it also deletes its API tokens, its second factors and the ACL entries of the user and its tokens. " +
		"`root@pam` can be imported and changed, and is never deleted: use a `removed` block to stop managing it.",
	List: usersPath, Query: withTokens, Item: userPath, Lookup: objects.ItemOnChange, Updates: objects.UnsetByEmpty,
	Check: checkUser, Encode: changePassword, Deletion: objects.Deletion{Refuse: rejectRootDeletion, Warn: checkUserDeletion, Users: []objects.Use{{Find: aclEntriesOfUser}}},
	Settings: settings.Group{Settings: []settings.Setting{
		{
			Name: "user_id", Key: "userid", Place: settings.Whole{}, Source: settings.Required, Fixed: true,
			Form: userID,
			Doc:  "The user's name with its realm, such as `ann@pve`. At most 64 characters, without whitespace, `:` or `/`.",
		},
		{
			Name: "password_wo", Key: "password", Place: settings.Whole{}, Source: settings.Secret,
			Form: settings.Text{Validators: []validator.String{stringvalidator.UTF8LengthBetween(8, 64), validators.Password()}},
			Doc: "The password, from 8 to 64 characters, for users of the realms `pve` and `pam`. Write-only: it is not stored in the state or the plan. " +
				"It is set when the user is created. Changing it later requires the provider to log in as `root@pam` with a password; an API token cannot.",
		},
		{
			Name: "password_wo_version", Source: settings.Local, Form: settings.Integer{},
			Doc: "Change it to set `password_wo` again.",
		},
		{
			Name: "keys_wo", Key: "keys", Place: settings.Whole{}, Source: settings.Secret,
			Form: settings.Text{Formats: []settings.Format{settings.Matching(`[0-9a-zA-Z!=]*`, "made of ASCII letters, digits, ! and ="), settings.AtMost(4096)}},
			Doc: "The key for a realm that requires two-factor authentication: a YubiKey's id, or an OATH secret. Write-only: it is not stored in the state or the plan. " +
				"Removing the attribute leaves the key.",
		},
		{Name: "keys_wo_version", Source: settings.Local, Form: settings.Integer{}, Doc: "Change it to set `keys_wo` again."},
		{
			Name: "groups", Key: "groups", Place: settings.Whole{}, Absent: settings.TextSetOf(),
			Form:    settings.TextSet{Spelling: settings.NameList, Validators: []validator.Set{setvalidator.ValueStringsAre(validators.GroupName())}},
			Shrinks: true,
			Doc:     "All groups that the user belongs to.",
		},
		{
			Name: "enabled", Key: "enable", Place: settings.Whole{}, Absent: types.BoolValue(true),
			Form: settings.Boolean{}, Doc: "Whether the user and its API tokens can log in.",
		},
		{Name: "expires_at", Key: "expire", Place: settings.Whole{}, Absent: never, Form: timestamp, Doc: "When the account expires, such as `2027-01-31T00:00:00Z`. Defaults to never."},
		{Name: "first_name", Key: "firstname", Place: settings.Whole{}, Form: rows.Formatted(settings.NotZero, settings.AtMost(1024)), Doc: "The first name."},
		{Name: "last_name", Key: "lastname", Place: settings.Whole{}, Form: rows.Formatted(settings.NotZero, settings.AtMost(1024)), Doc: "The last name."},
		{Name: "email", Key: "email", Place: settings.Whole{}, Form: rows.Formatted(settings.OneLine, rows.MailAddress, settings.AtMost(254)), Doc: "The user's email address."},
		{Name: "comment", Key: "comment", Place: settings.Whole{}, Form: rows.Formatted(settings.NotZero, settings.AtMost(2048)), Doc: "A comment."},
	}},
}

const (
	usersPath = "/access/users"
	userPath  = usersPath + "/{userid}"
)

// withTokens makes the list of users include their groups and tokens.
var withTokens = url.Values{"full": {"1"}}

var (
	// userText is a text in user.cfg, which PVE percent-encodes itself.
	userText = settings.Text{Stored: settings.NotZero}
	userID   = settings.Text{Stored: inuse.UserIDs, Formats: []settings.Format{inuse.UserIDBytes, settings.AtMost(64)}, Validators: []validator.String{validators.UserID()}}
)

// rejectRootDeletion rejects deleting root@pam. PVE would delete it like any user, and recreate it without
// its settings.
func rejectRootDeletion(_ context.Context, c *objects.Change) {
	if c.State.Text("user_id") == rootUser {
		c.Diags.AddError("Cannot delete user root@pam: it would lose its second factors and API tokens",
			"Proxmox VE would recreate root@pam, enabled and protected only by its password. Nothing was deleted.\n\nTo stop "+
				"managing it, use a removed block with lifecycle { destroy = false }, or: terraform state rm <address>")
	}
}

// checkUserDeletion rejects deleting the provider's own user.
func checkUserDeletion(_ context.Context, c *objects.Change) {
	id := c.State.Text("user_id")
	if me, _ := c.Client.Caller(); id == me && !c.Diags.HasError() {
		addLockout(c, "The provider logs in as "+id+".")
	}
}

// aclEntriesOfUser returns the ACL entries that are deleted with a user and its tokens.
func aclEntriesOfUser(ctx context.Context, c *objects.Change) ([]objects.User, objects.Effect) {
	id := c.State.Text("user_id")
	own := inuse.UserIDs.Encode(id)
	ofTokens := own + "!"
	return inuse.ACLEntriesOf(ctx, c, "user "+id, func(line proxmox.Object) bool {
		principal := line["principal"]
		return principal == own || strings.HasPrefix(principal, ofTokens)
	})
}

// checkUser rejects what PVE would reject at apply, and a lockout of the provider.
func checkUser(ctx context.Context, c *objects.Change) {
	id := c.Plan.Text("user_id")
	if strings.ContainsAny(id, ",;") && !rows.IsEmptySet(c.Plan.Values["groups"]) {
		c.Diags.AddAttributeError(path.Root("groups"), "A user with a comma or a semicolon in its id cannot be in a group",
			"Proxmox VE separates the members of a group by these characters, so it would add the wrong users. Remove the groups "+
				"attribute, or choose another user_id.")
	}
	isLocal := id == "" || strings.HasSuffix(id, "@pve") || strings.HasSuffix(id, "@pam")
	if !c.State.Exists() && !isLocal && !settings.IsNull(c.Config.Values["password_wo"]) {
		c.Diags.AddAttributeError(path.Root("password_wo"), "Only users of the realms pve and pam have a password in Proxmox VE",
			"The realm of "+id+" checks passwords itself. Remove password_wo.")
	}
	if !c.State.Exists() && strings.HasSuffix(id, "@pam") && !settings.IsNull(c.Config.Values["password_wo"]) {
		requireRoot(ctx, c, "create a user of the realm pam with a password")
	}
	if !c.State.Exists() || c.Deletes {
		return
	}
	if id == rootUser && !changesOnlyPassword(c) {
		requireRoot(ctx, c, "change the user "+rootUser)
	}
	if me, _ := c.Client.Caller(); id == me && cannotLogIn(c.Plan) {
		addLockout(c, "The provider logs in as "+id+".")
	} else if id == me {
		rejectLockout(ctx, c, "/access/groups", "User.Modify", func(me *caller) { me.setGroups(c.Plan.List("groups")) })
	}
	checkPassword(c)
}

// changesOnlyPassword reports whether an update is left to [checkPassword].
func changesOnlyPassword(c *objects.Change) bool {
	plan := c.Plan.Clone()
	plan.Values["password_wo_version"] = c.State.Values["password_wo_version"]
	return plan.Equal(c.State)
}

// checkPassword rejects a password change that PVE does not accept from the provider's credentials.
func checkPassword(c *objects.Change) {
	was := c.State.Text("user_id")
	before, after := c.State.Values["password_wo_version"], c.Plan.Values["password_wo_version"]
	if c.Client.IsRoot() || !settings.IsKnown(after) || settings.IsSame(before, after) {
		return // Removing the version does not request a new password.
	}
	const why = "Proxmox VE accepts a password change only from root@pam logged in with a password, and from no API token. "
	if settings.IsNull(before) {
		c.Diags.AddAttributeWarning(path.Root("password_wo"), "password_wo is not sent: the password of the existing user stays as it is", why+"The provider assumes that "+was+" already has the configured password.")
		return
	}
	c.Diags.AddAttributeError(path.Root("password_wo_version"), "The password of "+was+" cannot be changed with the provider's credentials", why+
		fmt.Sprintf("Set the password on a node (pveum passwd %s) and set password_wo_version back to its previous value, or let the provider log in as root@pam with a password.", was))
}

// changePassword sets the password of an existing user, which has its own request.
func changePassword(ctx context.Context, req objects.Request) error {
	if !req.IsUpdate {
		return nil
	}
	password := url.Values{"password": req.Params["password"]}
	req.Params.Del("password")
	if password["password"] == nil || !req.Client.IsRoot() {
		return nil // The plan has warned of this.
	}
	set := func() error {
		_, err := req.Client.Objects.Change(ctx, http.MethodPut, "/access/password?{userid}", req.Names, password)
		return err
	}
	err := set()
	if apierrors.IsLostResponse(err) {
		err = set() // Repeating is harmless, and a password cannot be read back.
	}
	req.Sent["password"] = err == nil
	return err
}
