package pvelab

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha1"
	"encoding/base32"
	"encoding/binary"
	"fmt"
	"net/url"
)

const (
	// totpSeconds is the length of a time step.
	totpSeconds = 30
	// totpFailures is the number of failures in a row that locks a user's TOTP.
	totpFailures = 8
)

// totpEntry is a user's second factor.
type totpEntry struct {
	key []byte
	// used is the time step of the last accepted code.
	used     int64
	failures int
}

// code returns the six digits of RFC 6238 for a time step.
func (e *totpEntry) code(step int64) string {
	mac := hmac.New(sha1.New, e.key)
	_ = binary.Write(mac, binary.BigEndian, step) // A hash returns no error.
	sum := mac.Sum(nil)
	return fmt.Sprintf("%06d", (binary.BigEndian.Uint32(sum[sum[len(sum)-1]&0xf:])&0x7fffffff)%1_000_000)
}

// SecondFactor gives a user a new TOTP entry, or removes it. The user's password then yields only a challenge: send
// that as tfa-challenge, with "totp:" and the code of [Lab.TOTP] as the password. A code works once, and eight
// failures in a row lock the entry.
func (f *Faults) SecondFactor(user string, wanted bool) {
	f.lab.mu.Lock()
	defer f.lab.mu.Unlock()
	delete(f.lab.secondFactor, user)
	if wanted {
		f.lab.secondFactor[user] = &totpEntry{key: []byte(rand.Text()[:sha1.Size])}
	}
}

// TOTP returns the secret of a user's second factor in Base32, and its present code. Both are empty if there is none.
func (l *Lab) TOTP(user string) (secret, code string) {
	l.locked(func() {
		if e := l.secondFactor[user]; e != nil {
			secret, code = base32.StdEncoding.EncodeToString(e.key), e.code(l.clock.Now().Unix()/totpSeconds)
		}
	})
	return secret, code
}

// challenge returns a partial ticket. Its signature covers the user, whom it does not name.
func (l *Lab) challenge(user, stamp string) string {
	data := "PVE:!tfa!" + url.QueryEscape(`{"totp":true,"recovery":"available"}`) + ":" + stamp
	return data + "::" + l.ticketKey.sign(data+":"+user)
}

// partialTicket returns PVE's response to the password of a user with a second factor: a ticket that
// contains the challenge, and no capabilities.
func partialTicket(l *Lab, user string) map[string]any {
	_, csrf := l.issueTicket(user)
	challenge := l.challenge(user, fmt.Sprintf("%08X", l.clock.Now().Unix()))
	return map[string]any{"username": user, "ticket": challenge, "CSRFPreventionToken": csrf, "NeedTFA": 1}
}

// meetsChallenge checks the second step of a login. PVE also accepts the codes before and after the present one.
func (l *Lab) meetsChallenge(user, challenge, response string) bool {
	e, m := l.secondFactor[user], ticketRE.FindStringSubmatch(challenge)
	if e == nil || m == nil || !l.fresh(m[2]) || challenge != l.challenge(user, m[2]) || e.failures >= totpFailures {
		return false
	}
	now := l.clock.Now().Unix() / totpSeconds
	for step := max(now-1, e.used+1); step <= now+1; step++ {
		if response == "totp:"+e.code(step) {
			e.used, e.failures = step, 0
			return true
		}
	}
	e.failures++
	return false
}

// SetPassword sets a user's password. It does nothing for an unknown user.
func (l *Lab) SetPassword(user, password string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if u := l.access.users[user]; u != nil {
		u.password = password
	}
}
