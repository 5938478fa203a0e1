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
)

// settle waits for what is being cloned in the range by other processes and has
// no name yet, then looks for an unfinished guest of this name. A provider that
// was killed in the middle of a clone leaves such a one: PVE goes on with it.
func settle(ctx context.Context, c *proxmox.Client, o order) (*settling, error) {
	s := &settling{c: c, order: o}
	for first := true; ; first = false {
		err := s.round(ctx, first)
		if err == nil && len(s.open) == 0 {
			return s, nil
		}
		if err == nil {
			o.say("waiting for what is being cloned in the range: %s", s.names())
			err = c.Clock.Sleep(ctx, lookPause)
		}
		if err != nil && ctx.Err() != nil && len(s.open) > 0 {
			return nil, fmt.Errorf("%s may be the guest %q of an earlier run and is still being cloned, so no duplicate was created: %w",
				s.names(), o.name, err)
		}
		if err != nil {
			return nil, err
		}
	}
}

// settling looks, in rounds, at what may be an unfinished guest.
type settling struct {
	order

	c    *proxmox.Client
	seen proxmox.Scan
	// unasked means that the running clones were not asked for.
	unasked bool
	// open are the ids that the last round could not decide.
	open     map[int]bool
	warnings []string
	// namesakes are finished guests of ours that have the new one's name.
	namesakes []string
}

func (s *settling) names() string {
	ids := slices.Sorted(maps.Keys(s.open))
	names := make([]string, len(ids))
	for i, vmid := range ids {
		names[i] = fmt.Sprintf("%s %d", s.kind, vmid)
		if vmid == 0 {
			names[i] = "a clone that has just begun"
		}
	}
	return strings.Join(names, ", ")
}

func (s *settling) round(ctx context.Context, first bool) error {
	seen, err := s.look(ctx, first)
	if err != nil {
		return fmt.Errorf("look for an unfinished guest named %q: %w", s.name, err)
	}
	s.seen = seen
	nodes, err := s.candidates(ctx)
	if err != nil {
		return fmt.Errorf("look for an unfinished guest named %q: %w", s.name, err)
	}
	open := map[int]bool{}
	for _, vmid := range slices.Sorted(maps.Keys(nodes)) {
		undecided, err := s.examine(ctx, vmid, nodes[vmid])
		if err != nil {
			return err
		}
		if undecided {
			open[vmid] = true
		}
	}
	s.open = open
	return nil
}

// look lists what there is. A token that sees all guests sees a clone from its
// first moment on, since PVE writes the stub before it begins: then the list
// that found the template does for the first round, and the running tasks are
// asked for only where there is a stub to explain. Rights through a pool show a
// clone when it is done.
func (s *settling) look(ctx context.Context, first bool) (proxmox.Scan, error) {
	s.unasked = false
	if !first {
		return s.c.IDs.Scan(ctx, s.taskNode, s.kind)
	}
	held, err := s.c.View.Permissions(ctx)
	if err != nil || !held.Below("/vms", "VM.Audit") {
		return s.c.IDs.Scan(ctx, s.taskNode, s.kind)
	}
	s.unasked = true
	found, err := s.c.View.Census(ctx)
	return proxmox.Scan{Census: found}, err
}

// candidates are the ids to look at with their nodes: clones that run, and
// guests of this name or of none. A new guest is listed without its name for up
// to ten seconds, and a guest on a dead node after some minutes.
func (s *settling) candidates(ctx context.Context) (map[int]string, error) {
	nodes := map[int]string{}
	for vmid := range s.seen.Cloning {
		nodes[vmid] = s.taskNode
	}
	for _, guest := range s.seen.Guests {
		if guest.Type != string(s.kind) || s.c.IDs.IsOurs(guest.VMID) || !s.c.VMIDRange().Contains(guest.VMID) {
			continue
		}
		may, err := mayBeNamed(ctx, s.c, guest, s.name)
		if err != nil {
			return nil, err
		}
		if may {
			nodes[guest.VMID] = guest.Node
		}
	}
	return nodes, nil
}

// mayBeNamed reports whether a listed guest has a name, or none yet. What the cluster's list
// calls otherwise is looked up in the node's, see [proxmox.View.Current]. Templates count
// only for a client that makes them.
func mayBeNamed(ctx context.Context, c *proxmox.Client, guest proxmox.Resource, name string) (bool, error) {
	fits := func(guest proxmox.Resource) bool {
		return (!bool(guest.Template) || c.OfTemplates()) && (unnamed(guest) || guest.Name == name)
	}
	if fits(guest) {
		return true, nil
	}
	guest, err := c.View.Current(ctx, guest)
	return fits(guest), err
}

// placeholder is what a node's list calls a guest without a name.
func placeholder(kind guestconfig.Kind, vmid int) string {
	return map[guestconfig.Kind]string{guestconfig.KindVM: "VM ", guestconfig.KindContainer: "CT"}[kind] + strconv.Itoa(vmid)
}

// unnamed reports whether the cluster's list has no name of a guest's own.
func unnamed(guest proxmox.Resource) bool {
	return guest.Name == "" || guest.Name == placeholder(guestconfig.Kind(guest.Type), guest.VMID)
}

// examine looks at one candidate. It is undecided while a running clone may
// make it the one.
func (s *settling) examine(ctx context.Context, vmid int, node string) (undecided bool, _ error) {
	if vmid == 0 {
		return true, nil
	}
	config, err := s.c.Guests(s.kind).Pending(ctx, node, vmid)
	switch {
	case err == nil:
		return s.judge(config)
	case apierrors.IsNotFound(err) && !s.seen.Cloning[vmid]:
		return s.examineElsewhere(ctx, vmid, node)
	case apierrors.IsNotFound(err), apierrors.IsPermission(err):
		// A clone that has not come to its stub yet, or that a token with rights
		// through a pool may read only when it is done: PVE adds it to the pool
		// last. Without a clone that runs it is gone, or not to be read at all.
		return s.seen.Cloning[vmid], nil
	case apierrors.IsUnavailable(err):
		s.silent(node)
		return false, nil
	default:
		return false, fmt.Errorf("look for an unfinished guest named %q: %w", s.name, err)
	}
}

// examineElsewhere looks at a candidate that is not where it was listed: it may have
// been moved meanwhile.
func (s *settling) examineElsewhere(ctx context.Context, vmid int, node string) (undecided bool, _ error) {
	config, err := s.c.ConfigElsewhere(ctx, proxmox.Resource{Type: string(s.kind), VMID: vmid, Node: node})
	switch {
	case proxmox.HasOwnership(err, proxmox.Unreachable):
		s.silent(node)
		return false, nil
	case err != nil:
		return false, fmt.Errorf("look for an unfinished guest named %q: %w", s.name, err)
	case config == nil:
		return false, nil
	}
	return s.judge(config)
}

// silent warns of what could not be proven.
func (s *settling) silent(node string) {
	s.warnings = appendNew(s.warnings, fmt.Sprintf("node %s does not respond, so the provider cannot check it for an unfinished %q of an earlier run",
		node, s.name))
}

// appendNew says a thing once.
func appendNew(list []string, text string) []string {
	if slices.Contains(list, text) {
		return list
	}
	return append(list, text)
}

// Reopened is the source in the marker of a guest that was finished, and is stopped for a
// change.
const Reopened = "changing"

func (s *settling) judge(config *guestconfig.Config) (undecided bool, _ error) {
	name := config.Name()
	marker, marked := config.Marker()
	if marked && marker.Creating && !WasFinished(marker) && name == s.name {
		return false, &UnfinishedError{Kind: config.Kind, VMID: config.VMID, Node: config.Node, Name: name, UID: marker.UID}
	}
	if marked && name == s.name {
		s.namesakes = appendNew(s.namesakes, fmt.Sprintf("%s (uid %s)", proxmox.NameGuest(config.Kind, config.VMID, name, config.Node), marker.UID))
	}
	if name != "" || config.Lock() == "destroyed" || !proxmox.IsStub(proxmox.Guest{}, config) {
		return false, nil
	}
	// A stub without a running clone is one that just ended, or is nobody's for
	// ever: its worker was killed.
	return s.unasked || s.seen.Cloning[config.VMID] || !s.open[config.VMID], nil
}
