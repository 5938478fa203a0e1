package pvelab

import "net/url"

// SecondFactor enables or disables two-factor authentication for a user. The lab does not simulate
// the second step, so the partial ticket from the first step is unusable.
func (f *Faults) SecondFactor(user string, wanted bool) {
	f.lab.mu.Lock()
	defer f.lab.mu.Unlock()
	f.lab.secondFactor[user] = wanted
}

// partialTicket returns PVE's response to the password of a user with a second factor: a ticket that
// contains the challenge, and no capabilities.
func partialTicket(l *Lab, user string) map[string]any {
	_, csrf := l.issueTicket(user)
	challenge := "PVE:!tfa!" + url.QueryEscape(`{"totp":true,"recovery":"available"}`)
	return map[string]any{
		"username": user, "ticket": challenge + "::" + l.ticketKey.sign(challenge), "CSRFPreventionToken": csrf, "NeedTFA": 1,
	}
}

// SetPassword sets a user's password. It does nothing for an unknown user.
func (l *Lab) SetPassword(user, password string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if u := l.access.users[user]; u != nil {
		u.password = password
	}
}
