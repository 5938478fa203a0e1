package proxmox

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

const (
	signInCall   = "POST /access/ticket"
	testUser     = "ops@pve"
	testPassword = "correct horse"
)

func ticketReply(name string) reply {
	return data(fmt.Sprintf(`{"username":%q,"ticket":"PVE:%s::abc/+=","CSRFPreventionToken":"csrf-%s"}`, testUser, name, name))
}

// byPassword configures a password login instead of a token.
func byPassword(o *Options) {
	o.TokenID, o.TokenSecret = "", ""
	o.Username, o.Password = testUser, testPassword
}

func TestLogin(t *testing.T) {
	t.Parallel()
	pve := newRecordedPVE(t).on(signInCall, ticketReply("one")).on("GET /version", data(versionData)).on("POST /pools", data("null"))
	c := pve.client(t, byPassword)
	if _, err := c.Cluster.Version(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := c.Pools.Create(t.Context(), "x", ""); err != nil {
		t.Fatal(err)
	}
	if n := pve.count(signInCall); n != 1 {
		t.Errorf("logged in %d times, want 1", n)
	}
	sent := pve.last(t, signInCall)
	if sent.params.Get("username") != testUser || sent.params.Get("password") != testPassword || sent.header.Get("Cookie") != "" {
		t.Errorf("logged in with %v, want the username and password and no cookie", sent)
	}
	read, written := pve.last(t, "GET /version"), pve.last(t, "POST /pools")
	const cookie = "PVEAuthCookie=PVE%3Aone%3A%3Aabc%2F%2B%3D"
	if read.header.Get("Cookie") != cookie || read.header.Get("Authorization") != "" || read.header.Get("CSRFPreventionToken") != "" {
		t.Errorf("a read has the headers %v", read.header)
	}
	if written.header.Get("Cookie") != cookie || written.header.Get("CSRFPreventionToken") != "csrf-one" {
		t.Errorf("a write has the headers %v", written.header)
	}
}

// TestTicketIsRenewed checks that a ticket is renewed before PVE's two hours expire, and again when
// PVE rejects it. A rejected call has not started, so it is resent.
func TestTicketIsRenewed(t *testing.T) {
	t.Parallel()
	pve := newRecordedPVE(t).on(signInCall, ticketReply("one"), ticketReply("two"), ticketReply("three")).
		on("POST /pools", data("null"), data("null"), failure(401, "Authentication failed!"), data("null"))
	clock := newFakeClock()
	c := pve.client(t, byPassword, func(o *Options) { o.Clock = clock })
	for i, want := range []struct {
		after time.Duration
		csrf  string
	}{{0, "csrf-one"}, {2*time.Hour - time.Minute, "csrf-two"}, {time.Minute, "csrf-three"}} {
		clock.advance(want.after)
		if err := c.Pools.Create(t.Context(), "x", ""); err != nil {
			t.Fatal(err)
		}
		if got := pve.last(t, "POST /pools").header.Get("CSRFPreventionToken"); got != want.csrf {
			t.Errorf("call %d came with %q, want %q", i, got, want.csrf)
		}
	}
}

// TestTicketAsPasswordIsRenewedWithTheCurrentTicket also checks that an ordinary password is sent each time.
func TestTicketAsPasswordIsRenewedWithTheCurrentTicket(t *testing.T) {
	t.Parallel()
	const given, first, second = "PVE:ops@pve:6B0C0000::abc/+=", "PVE:ops@pve:6B0C0001::abc/+=", "PVE:ops@pve:6B0C0002::abc/+="
	for password, want := range map[string][]string{given: {given, first, second, given}, testPassword: {testPassword, testPassword, testPassword}} {
		pve := newRecordedPVE(t).on("POST /pools", data("null")).on(signInCall, ticketReply("ops@pve:6B0C0001"), ticketReply("ops@pve:6B0C0002"),
			ticketReply("ops@pve:6B0C0003"), failure(401, "authentication failure"), ticketReply("ops@pve:6B0C0004"))
		clock := newFakeClock()
		c := pve.client(t, byPassword, func(o *Options) { o.Clock, o.Password = clock, password })
		call := func() error { return c.Pools.Create(t.Context(), "x", "") }
		login := func() error { _, err := c.Access.Login(t.Context(), testUser, ""); return err }
		var got []string
		for _, step := range []func() error{call, call, login, call} {
			before := pve.count(signInCall)
			if err := step(); err != nil {
				t.Fatal(err)
			}
			if pve.count(signInCall) > before {
				got = append(got, pve.last(t, signInCall).params.Get("password"))
			}
			clock.advance(61 * time.Minute)
		}
		if !slices.Equal(got, want) {
			t.Errorf("logged in with %q, want %q", got, want)
		}
	}
}

// TestParallelCallsLogInOnce checks that a hundred concurrent calls log in once.
func TestParallelCallsLogInOnce(t *testing.T) {
	t.Parallel()
	pve := newRecordedPVE(t).on(signInCall, ticketReply("one")).on("GET /pools", data("[]"))
	c := pve.client(t, byPassword)
	var all sync.WaitGroup
	errs := make([]error, 100)
	for i := range errs {
		all.Go(func() { _, errs[i] = c.Pools.List(t.Context()) })
	}
	all.Wait()
	if err := errors.Join(errs...); err != nil {
		t.Error(err)
	}
	if n := pve.count(signInCall); n != 1 {
		t.Errorf("logged in %d times, want 1", n)
	}
}

// TestRejectedPasswordIsNotRetried checks that no call tries a rejected password again.
func TestRejectedPasswordIsNotRetried(t *testing.T) {
	t.Parallel()
	pve := newRecordedPVE(t).on(signInCall, failure(401, "authentication failure"))
	c := pve.client(t, byPassword)
	for range 3 {
		_, err := c.Pools.List(t.Context())
		refused, isRefused := errors.AsType[*apierrors.LoginError](err)
		if !isRefused || refused.SecondFactor || !apierrors.IsUnauthorized(err) || apierrors.IsUnavailable(err) {
			t.Fatalf("error %v", err)
		}
		if strings.Contains(err.Error(), testPassword) {
			t.Error("the error contains the password")
		}
	}
	if n := pve.count(signInCall); n != 1 {
		t.Errorf("the password was tried %d times", n)
	}
}

func TestSecondFactor(t *testing.T) {
	t.Parallel()
	pve := newRecordedPVE(t).on(signInCall, data(`{"username":"ops@pve","ticket":"PVE:!tfa!%7B%22totp%22%3Atrue%7D:6B0C::x","CSRFPreventionToken":"x","NeedTFA":1}`))
	c := pve.client(t, byPassword)
	for range 2 {
		err := c.Pools.Create(t.Context(), "x", "")
		var refused *apierrors.LoginError
		if !errors.As(err, &refused) || !refused.SecondFactor || !strings.Contains(err.Error(), "use an API token") || apierrors.IsLostResponse(err) {
			t.Fatalf("error %v", err)
		}
	}
	if calls := pve.calls(); len(calls) != 1 {
		t.Errorf("calls %v", calls)
	}
}

// TestLostLoginIsRetried checks that a call is retried after a lost login response, because the call itself
// was never sent.
func TestLostLoginIsRetried(t *testing.T) {
	t.Parallel()
	pve := newRecordedPVE(t).on(signInCall, lost(), ticketReply("one")).on("POST /pools", data("null"))
	c := pve.client(t, byPassword)
	if err := c.Pools.Create(t.Context(), "x", ""); err != nil {
		t.Error(err)
	}
	if pve.count("POST /pools") != 1 || pve.count(signInCall) != 2 {
		t.Errorf("calls %v", pve.calls())
	}
}

// TestPasswordFile checks that the file is read again when the ticket is rejected.
func TestPasswordFile(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "password")
	write := func(text string) {
		if err := os.WriteFile(file, []byte(text+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("old one")
	pve := newRecordedPVE(t).on(signInCall, ticketReply("one"), ticketReply("two")).
		on("GET /pools", data("[]"), failure(401, "Authentication failed!"), data("[]"))
	c := pve.client(t, byPassword, func(o *Options) { o.Password, o.PasswordFile = "", file })
	if _, err := c.Pools.List(t.Context()); err != nil {
		t.Fatal(err)
	}
	write("new one ")
	if _, err := c.Pools.List(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := pve.last(t, signInCall).params.Get("password"); got != "new one " {
		t.Errorf("logged in with %q, want the file's new password", got)
	}
}

// TestLoginFailsOver checks that the login fails over from an unreachable node.
func TestLoginFailsOver(t *testing.T) {
	t.Parallel()
	pve := newRecordedPVE(t).on(signInCall, ticketReply("one")).on("POST /pools", data("null"))
	c := pve.client(t, byPassword, func(o *Options) { o.Endpoint, o.FallbackEndpoints = "https://127.0.0.1:1", []string{o.Endpoint} })
	if err := c.Pools.Create(t.Context(), "x", ""); err != nil {
		t.Error(err)
	}
}

func TestLoginOptions(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		change func(*Options)
		field  string
	}{
		"no realm":             {func(o *Options) { o.Username = "ops" }, "Username"},
		"token ID as username": {func(o *Options) { o.Username = "ops@pve!ci" }, "Username"},
		"malformed username":   {func(o *Options) { o.Username = "o ps@pve" }, "Username"},
		"no password":          {func(o *Options) { o.Password = "" }, "Password"},
		"two passwords":        {func(o *Options) { o.PasswordFile = "/x" }, "PasswordFile"},
		"no such file":         {func(o *Options) { o.Password, o.PasswordFile = "", "/no/such" }, "PasswordFile"},
		"token and username":   {func(o *Options) { o.TokenID = testTokenID }, "Username"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := newRecordedPVE(t).options()
			byPassword(&o)
			test.change(&o)
			_, err := New(o)
			problem, ok := errors.AsType[*OptionError](err)
			if !ok || problem.Field != test.field {
				t.Errorf("got %v, want an OptionError for %s", err, test.field)
			}
			if err != nil && strings.Contains(err.Error(), testPassword) {
				t.Error("the error contains the password")
			}
		})
	}
}
