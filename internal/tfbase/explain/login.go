package explain

import (
	"errors"
	"fmt"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

const ticketRemedy = "get a ticket with the provider's script proxmox-ticket.sh, and set it as the password or in PROXMOX_PASSWORD. See the guide \"Tokens and privileges\"."

// loginFailed explains a failed password login. Connection errors during login are explained like
// those of any other call.
func loginFailed(err error) (explanation, bool) {
	refused, isRefused := errors.AsType[*apierrors.LoginError](err)
	switch {
	case !isRefused:
		return explanation{}, false
	case refused.SecondFactor:
		return explanation{
			cause:   "the account requires a second factor",
			message: Sentence(refused.Error()),
			remedy: fmt.Sprintf("Create an API token, which needs no second factor (for example `pveum user token add %s terraform`), and set token_id and token_secret. "+
				"For what no token may set, such as bind mounts, %s", refused.User, ticketRemedy),
		}, true
	case refused.ByTicket:
		return explanation{
			cause:   "the ticket has expired or is not valid",
			message: fmt.Sprintf("The password of %s is a ticket, which Proxmox VE accepts for two hours, and only for its own user and cluster.", refused.User),
			remedy:  "To log in again, " + ticketRemedy,
		}, true
	case apierrors.IsUnauthorized(err):
		return explanation{
			cause:   "the user or password is not accepted",
			message: Sentence(fmt.Sprintf("Proxmox VE rejected the login of %s", refused.User)),
			remedy: strings.TrimSpace(refused.Hint + " Check the password, the realm after the @ (pam for the node's Linux users, pve for users created in Proxmox VE), and that the account " +
				"is enabled and has not expired. The password was tried once and is not tried again in this run."),
		}, true
	default:
		return explanation{}, false
	}
}
