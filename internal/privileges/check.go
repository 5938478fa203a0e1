package privileges

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// Proof is how certain it is that a privilege is granted. Greater is better.
type Proof int

const (
	// Missing means that the privilege is not granted on the object, or on any object.
	Missing Proof = iota
	// Inferred means that it is granted on some objects, but the relevant objects are not known yet.
	Inferred
	// Proven means that it is granted on the object, or on all objects of its kind.
	Proven
)

func (p Proof) String() string { return [...]string{"missing", "inferred", "proven"}[p] }

// Scope lists the objects that needs apply to. The keys are the words in the braces of [Need.Path].
//
//	vmid      a guest, including one that will be created in the pool
//	template  a template
//	source    a guest whose disk is copied
//	pool      a pool, "a/b" if nested
//	bridge    a bridge
//	node      a node
//	storage   a storage for any content
//	images, rootdir, vztmpl, iso, import, snippets
//	          a storage for that content
//	usb, pci, dir
//	          a resource mapping of that kind
//	cpu       a custom CPU model
//
// A missing key stands for any object of its kind.
type Scope map[string][]string

// Lack is a privilege that is missing, or not proven to be granted.
type Lack struct {
	Need Need
	// Capability is the capability that was checked, or "" if only needs were checked.
	Capability string
	// Path is the object's path, or the pattern if the scope has no such object.
	Path string
	// Privilege is the name in the PVE version that was checked.
	Privilege string
	Proof     Proof
}

func (l Lack) String() string { return fmt.Sprintf("%s on %s", l.Privilege, l.Path) }

// Check returns how certain it is that a token has a capability on the objects of a scope, and what
// it lacks. p is the result of [proxmox.AccessService.Permissions] for all paths.
func Check(p proxmox.Permissions, c Capability, scope Scope, v proxmox.Version) (Proof, []Lack) {
	proof, lacks := CheckNeeds(p, c.Needs, scope, v)
	for i := range lacks {
		lacks[i].Capability = c.Name
	}
	return proof, lacks
}

// CheckNeeds is like [Check], for a list of needs.
func CheckNeeds(p proxmox.Permissions, needs []Need, scope Scope, v proxmox.Version) (Proof, []Lack) {
	proof := Proven
	var lacks []Lack
	for _, need := range needs {
		need, privilege := need.For(v), need.In(v)
		for _, path := range need.Paths(scope) {
			granted := proofOf(p, need, path, privilege, scope)
			if need.Alternative != "" {
				granted = max(granted, proofOf(p, need, path, need.Alternative, scope))
			}
			proof = min(proof, granted)
			if granted != Proven {
				lacks = append(lacks, Lack{Need: need, Path: path, Privilege: privilege, Proof: granted})
			}
		}
	}
	return proof, lacks
}

// Paths returns a need's paths for the objects of a scope, or the pattern itself if the scope has
// none.
func (n Need) Paths(scope Scope) []string {
	object := n.Object()
	if len(scope[object]) == 0 {
		return []string{n.Path}
	}
	var paths []string
	for _, name := range scope[object] {
		paths = append(paths, strings.Replace(n.Path, "{"+object+"}", name, 1))
	}
	return paths
}

// proofOf checks one object, or all objects of a kind if path is still a pattern. A guest inherits
// the privileges on its pool, even before it is created there.
func proofOf(p proxmox.Permissions, need Need, path, privilege string, scope Scope) Proof {
	isGuest := need.Path == guestPath
	if isGuest && onPools(p, privilege, scope) {
		return Proven
	}
	class, _, open := strings.Cut(path, "{")
	granted := p.Holds
	if open || path == guestsPath {
		granted = p.Below
		path = strings.TrimSuffix(class, "/")
	}
	switch {
	case granted(path, privilege):
		return Proven
	case open && p.OnAny(class, privilege), open && isGuest && p.OnAny("/pool/", privilege):
		return Inferred
	default:
		return Missing
	}
}

// ForNewGuest corrects the lacks of a guest that is yet to be created. A privilege on some guest or pool is
// inferred for it only if mayBeAt accepts that path: a grant on a template says nothing about its clones. A token that
// may change permissions can still get the privilege in the same run.
func ForNewGuest(p proxmox.Permissions, lacks []Lack, mayBeAt func(path string, need Need) bool) {
	if p.OnAny("/", "Permissions.Modify") {
		return
	}
	for i, lack := range lacks {
		grants := func(path string) bool {
			return (p.Has(path, lack.Privilege) || p.Has(path, lack.Need.Alternative)) && mayBeAt(path, lack.Need)
		}
		if lack.Path == guestPath && !slices.ContainsFunc(slices.Collect(maps.Keys(p)), grants) {
			lacks[i].Proof = Missing
		}
	}
}

// VMIDOf returns the VMID in the ACL path of a guest, or 0 for another path.
func VMIDOf(path string) int {
	vmid, _ := strconv.Atoi(strings.TrimPrefix(path, guestsPath+"/"))
	return vmid
}

// onPools reports whether a privilege is granted on all pools of the scope, and therefore on their
// members.
func onPools(p proxmox.Permissions, privilege string, scope Scope) bool {
	for _, pool := range scope["pool"] {
		if !p.Holds("/pool/"+pool, privilege) {
			return false
		}
	}
	return len(scope["pool"]) > 0
}

// MissingError wraps a PVE permission error that names no privilege ("Permission check failed"), and
// adds those that the token was found to lack.
type MissingError struct {
	Lacks []Lack
	Err   error
}

func (e *MissingError) Error() string {
	return fmt.Sprintf("%v (the token lacks %s)", e.Err, e.Lacks[0])
}

func (e *MissingError) Unwrap() error { return e.Err }

// Denied returns the path and privileges that a permission error names, or was traced to. Any one
// of the privileges is sufficient.
func Denied(err error) (path string, privileges []string, ok bool) {
	if lack, ok := errors.AsType[*MissingError](err); ok {
		return lack.Lacks[0].Path, []string{lack.Lacks[0].Privilege}, true
	}
	return apierrors.PermissionOf(err)
}

// IdentifyMissing determines which privilege of a capability caused a permission error that names none.
// Any other error is returned unchanged.
func IdentifyMissing(ctx context.Context, c *proxmox.Client, err error, capability string, scope Scope) error {
	if _, _, named := apierrors.PermissionOf(err); named || !apierrors.IsPermission(err) {
		return err
	}
	wanted, _ := CapabilityOf(capability)
	version, failed := c.Cluster.Version(ctx)
	if failed != nil {
		return err
	}
	granted, failed := c.Access.Permissions(ctx, "")
	if failed != nil {
		return err
	}
	if _, lacks := Check(granted, wanted, scope, version); len(lacks) > 0 {
		return &MissingError{Lacks: lacks, Err: err}
	}
	return err
}
