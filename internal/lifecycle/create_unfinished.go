package lifecycle

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// checkUnfinished returns an [*UnfinishedError] if an earlier run has left an unfinished guest with the requested
// name. That happens if the provider is killed during a clone, because PVE continues the clone. A guest has no name
// while it is being cloned or restored, so it first waits for each such task that may be an earlier attempt.
func checkUnfinished(ctx context.Context, c *proxmox.Client, o createRequest) (*unfinishedCheck, error) {
	s := &unfinishedCheck{c: c, createRequest: o, holders: map[int]*guestconfig.Config{}, stubs: map[int]bool{}}
	for first := true; ; first = false {
		err := s.round(ctx, first)
		if err == nil && len(s.undecided) == 0 {
			return s, s.finishHolders(ctx)
		}
		if err == nil {
			o.report("waiting for other clones in the VMID range to finish: %s", s.names())
			err = c.Clock.Sleep(ctx, pollInterval)
		}
		if err != nil && ctx.Err() != nil && len(s.undecided) > 0 {
			return nil, fmt.Errorf("%s is still being cloned and may be the guest %q from an earlier run, so no duplicate was created. "+
				"Apply again when that has ended. If it belongs to another state, give each state its own vmid_range, or set vmid: %w",
				s.names(), o.name, err)
		}
		if err != nil {
			return nil, err
		}
	}
}

// unfinishedCheck is the state of one [checkUnfinished] call. That call repeatedly reads the guests that a killed run
// may have left unfinished under the new guest's name.
type unfinishedCheck struct {
	createRequest

	c       *proxmox.Client
	scanned proxmox.Scan
	// undecided are the VMIDs of the guests that, when they were last read, could still turn out to be an unfinished
	// guest with the new guest's name.
	undecided map[int]bool
	// stubs are the VMIDs of the guests that any round has found without a name.
	stubs    map[int]bool
	warnings []string
	// sameName describes the finished, managed guests that have the same name as the new guest.
	sameName []string
	// holders are the VMs, by VMID, that own the leftover volumes of earlier attempts to create the guest.
	holders map[int]*guestconfig.Config
}

func (s *unfinishedCheck) names() string {
	ids := slices.Sorted(maps.Keys(s.undecided))
	names := make([]string, len(ids))
	for i, vmid := range ids {
		names[i] = fmt.Sprintf("%s %d", s.kind, vmid)
		if vmid == 0 {
			names[i] = "a guest whose clone just started"
		}
	}
	return strings.Join(names, ", ")
}

func (s *unfinishedCheck) round(ctx context.Context, first bool) error {
	seen, err := s.scan(ctx, first)
	if err != nil {
		return fmt.Errorf("cannot check for an unfinished guest named %q: %w", s.name, err)
	}
	s.scanned = seen
	nodes, err := s.candidates(ctx)
	if err != nil {
		return fmt.Errorf("cannot check for an unfinished guest named %q: %w", s.name, err)
	}
	open := map[int]bool{}
	for _, vmid := range slices.Sorted(maps.Keys(nodes)) {
		undecided, err := s.examine(ctx, vmid, nodes[vmid])
		if err != nil {
			return err
		}
		if undecided && s.mayBeEarlierAttempt(ctx, vmid) {
			open[vmid] = true
		}
	}
	s.undecided = open
	return nil
}

// mayBeEarlierAttempt reports whether a guest that has no name yet may come from the same request in an earlier run.
// Nothing else tells it from the guests of other states, such as the temporary one of a restore, which can take hours.
func (s *unfinishedCheck) mayBeEarlierAttempt(ctx context.Context, vmid int) bool {
	restore, isRestored := s.scanned.Restoring[vmid]
	switch {
	case s.vmid != 0 && vmid != 0:
		return vmid == s.vmid
	case !isRestored:
		return true
	case !s.restores && !records.IsTemporaryName(s.name):
		return false
	}
	// The temporary guest of a reinstall also follows that of a restore which was killed and then reverted.
	backedUp := s.c.IDs.RestoredVMID(ctx, restore)
	isOwnTemporary := s.name == records.ContainerHolderName(backedUp) || s.name == records.TemplateCopyName(backedUp)
	return backedUp == 0 || isOwnTemporary || slices.Contains(s.scope["source"], strconv.Itoa(backedUp))
}

// scan lists the guests and the running clone tasks. PVE writes an empty, locked guest (the stub) before it starts
// cloning, so a token that sees all guests sees a clone from the start. For such a token, the first round reuses the
// guest list in which the template was found, and running tasks are listed only if there is a stub. A token with
// privileges through a pool sees a clone only once it is done.
func (s *unfinishedCheck) scan(ctx context.Context, first bool) (proxmox.Scan, error) {
	if !first {
		return s.c.IDs.Scan(ctx, s.taskNode, s.kind)
	}
	granted, err := s.c.View.Permissions(ctx)
	if err != nil || !granted.Below("/vms", "VM.Audit") {
		return s.c.IDs.Scan(ctx, s.taskNode, s.kind)
	}
	found, err := s.c.IDs.InventoryToCreate(ctx)
	return proxmox.Scan{Inventory: found}, err
}

// candidates returns the VMIDs that may belong to an unfinished guest with the requested name, with their nodes: the
// targets of running clones, and the guests that have the requested name or no name. A new guest is listed without a
// name for up to ten seconds, and so is a guest whose node has been down for some minutes.
func (s *unfinishedCheck) candidates(ctx context.Context) (map[int]string, error) {
	ctx = proxmox.IgnoringNewGuests(ctx)
	nodes := map[int]string{}
	for vmid := range s.scanned.Cloning {
		nodes[vmid] = s.taskNode
	}
	for _, guest := range s.scanned.Guests {
		if guest.Type != string(s.kind) || s.c.IDs.IsOurs(guest.VMID) || !s.c.VMIDRange().Contains(guest.VMID) {
			continue
		}
		may, err := MayBeNamed(ctx, s.c, guest, s.name)
		if err != nil {
			return nil, err
		}
		if may {
			nodes[guest.VMID] = guest.Node
		}
	}
	return nodes, nil
}

// MayBeNamed reports whether a listed guest has the given name, or no name yet. If the cluster's
// list shows another name, the node's list is checked; see [proxmox.View.Current]. Templates count
// only for a client that creates templates.
func MayBeNamed(ctx context.Context, c *proxmox.Client, guest proxmox.Resource, name string) (bool, error) {
	fits := func(guest proxmox.Resource) bool {
		isManageable := !guest.IsKnownTemplate() || c.ManagesTemplates()
		return isManageable && (IsUnnamed(guest) || guest.MayBeNamed(name))
	}
	if fits(guest) {
		return true, nil
	}
	current, err := c.View.Current(ctx, guest)
	return fits(current.Resource), err
}

// placeholder returns the name that a node's list shows for an unnamed guest.
func placeholder(kind guestconfig.Kind, vmid int) string {
	return map[guestconfig.Kind]string{guestconfig.KindVM: "VM ", guestconfig.KindContainer: "CT"}[kind] + strconv.Itoa(vmid)
}

// IsUnnamed reports whether the cluster's list shows no real name for the guest.
func IsUnnamed(guest proxmox.Resource) bool {
	return guest.MayBeNamed(placeholder(guestconfig.Kind(guest.Type), guest.VMID))
}

// examine checks whether the guest with a VMID is an unfinished guest with the requested name, and returns an
// [*UnfinishedError] if so. The result undecided is true while a running clone could still turn it into that guest.
func (s *unfinishedCheck) examine(ctx context.Context, vmid int, node string) (undecided bool, _ error) {
	if vmid == 0 {
		return true, nil
	}
	config, err := s.c.Guests(s.kind).Pending(ctx, node, vmid)
	switch {
	case err == nil:
		return s.examineConfig(config)
	case apierrors.IsNotFound(err) && !s.scanned.Cloning[vmid]:
		return s.examineElsewhere(ctx, vmid, node)
	case apierrors.IsNotFound(err), apierrors.IsPermission(err):
		// Either the clone has not written its stub yet, or the token has its privileges through a
		// pool, to which PVE adds the guest last. If no clone is running, the guest is gone or
		// permanently unreadable.
		return s.scanned.Cloning[vmid], nil
	case apierrors.IsUnavailable(err):
		s.warnUnreachable(vmid, node)
		return false, nil
	default:
		return false, fmt.Errorf("cannot check for an unfinished guest named %q: %w", s.name, err)
	}
}

// examineElsewhere checks a candidate that is not on its listed node, because it may have been
// migrated.
func (s *unfinishedCheck) examineElsewhere(ctx context.Context, vmid int, node string) (undecided bool, _ error) {
	config, err := s.c.ConfigElsewhere(ctx, proxmox.Resource{Type: string(s.kind), VMID: vmid, Node: node})
	switch {
	case proxmox.HasOwnership(err, proxmox.Unreachable):
		s.warnUnreachable(vmid, node)
		return false, nil
	case err != nil:
		return false, fmt.Errorf("cannot check for an unfinished guest named %q: %w", s.name, err)
	case config == nil:
		return false, nil
	}
	return s.examineConfig(config)
}

// warnUnreachable warns that a possible unfinished guest could not be checked because its node does not respond.
// There is no warning for a guest that merely has no name in the list, which is true of all guests of a node that is
// off.
func (s *unfinishedCheck) warnUnreachable(vmid int, node string) {
	if listed, _ := s.scanned.Guest(vmid); !listed.IsKnownAs(s.name) && !s.scanned.Cloning[vmid] {
		return
	}
	s.warnings = appendNew(s.warnings, fmt.Sprintf("node %s does not respond, so the provider cannot check it for an unfinished guest "+
		"named %q from an earlier run",
		node, s.name))
}

// appendNew appends text unless the list already contains it.
func appendNew(list []string, text string) []string {
	if slices.Contains(list, text) {
		return list
	}
	return append(list, text)
}

func (s *unfinishedCheck) examineConfig(config *guestconfig.Config) (undecided bool, _ error) {
	if s.rememberHolder(config) {
		return false, nil
	}
	name := config.Name()
	marker, marked := config.Marker()
	areBothUnnamed := s.name == "" && name == placeholder(config.Kind, config.VMID)
	isNamesake := name == s.name || areBothUnnamed
	// A container whose ownership marker records a failed setup script is in the Terraform state, because the apply
	// that records the failure also saves the container.
	isInState := marker.WasFinished() || marker.HasFailedSetup()
	isUnfinished := marked && marker.Creating && !isInState
	if isUnfinished && isNamesake && !s.isOtherBuild(config) {
		return false, &UnfinishedError{Kind: config.Kind, VMID: config.VMID, Node: config.Node, Name: name, UID: marker.UID, source: marker.Progress}
	}
	if marked && name == s.name && name != "" {
		s.sameName = appendNew(s.sameName, fmt.Sprintf("%s (uid %s)", proxmox.NameGuest(config.Kind, config.VMID, name, config.Node), marker.UID))
	}
	if name != "" || config.Lock() == "destroyed" || !proxmox.IsStub(proxmox.Guest{}, config) {
		return false, nil
	}
	// The guest is an empty, locked stub. If no clone is running for it, either the clone has just ended, or its worker
	// was killed and the stub will never get an owner. Reading the guest once more shows which.
	isNew := !s.stubs[config.VMID]
	s.stubs[config.VMID] = true
	return isNew || s.scanned.Cloning[config.VMID], nil
}
