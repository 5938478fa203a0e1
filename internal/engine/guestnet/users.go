package guestnet

import (
	"fmt"
	"net/netip"
	"sync"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Users records, for each static IP address, the first guest that is planned to use that address in this run.
type Users struct {
	mu    sync.Mutex
	users map[NetworkAddress]User
}

// Claim records that a guest uses an address. If a different guest already has the address, Claim returns that guest
// and true instead.
func (a *Users) Claim(address NetworkAddress, user User) (other User, shared bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	other, taken := a.users[address]
	if taken && !other.mayBe(user) {
		return other, true
	}
	if a.users == nil {
		a.users = map[NetworkAddress]User{}
	}
	a.users[address] = user
	return User{}, false
}

// NetworkAddress is an address in the network that a bridge and a VLAN form.
type NetworkAddress struct {
	Bridge, VLAN string
	Address      netip.Addr
}

// User is a guest that is planned to use a static IP address. Its VMID is 0 while it is unknown.
type User struct {
	Kind guestconfig.Kind
	Name string
	VMID int
	// OldVMID is the VMID of the guest that it replaces, or 0.
	OldVMID int
	// IsNew is set if this plan gives the guest the address.
	IsNew bool
	// IsRestored is set if the guest comes from a backup.
	IsRestored bool
}

func (u User) String() string {
	if u.VMID == 0 {
		return fmt.Sprintf("the new %s %q", u.Kind, u.Name)
	}
	return fmt.Sprintf("%s %d %q", u.Kind, u.VMID, u.Name)
}

// mayBe reports whether u and other may be the same guest, or a guest and its replacement.
func (u User) mayBe(other User) bool {
	if other.OldVMID != 0 && (other.OldVMID == u.VMID || other.OldVMID == u.OldVMID) {
		return true
	}
	if u.VMID != 0 && other.VMID != 0 {
		return u.VMID == other.VMID
	}
	return u.Kind == other.Kind && u.Name == other.Name && u.Name != ""
}
