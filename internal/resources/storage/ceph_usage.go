package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
)

// The OSDs report their usage to Ceph's manager, which passes it on to the monitors. PVE asks the monitors, which keep
// serving the last numbers that they got, however old.

const (
	cephHealthPath = "/nodes/{node}/ceph/status"
	cephOSDsPath   = "/nodes/{node}/ceph/osd"

	// usageDelay is how old the usage can be under a running manager. An OSD reports every five seconds, and a
	// manager that has just started waits up to 20 seconds for all of them.
	usageDelay = 25 * time.Second
	// usageTimeout is how long a deletion waits for Ceph to purge deleted data, and to report all placement groups.
	usageTimeout = 2 * time.Minute
)

// poolDataError reports that a pool contains data.
type poolDataError struct{ pool, objects, bytes string }

func (e *poolDataError) contents() string {
	return fmt.Sprintf("Ceph pool %s contains %s objects with %s bytes", e.pool, e.objects, e.bytes)
}

func (e *poolDataError) Error() string {
	return e.contents() + ", and a pool with data is never destroyed. Delete the data first (`rados -p " + e.pool + " ls --all` lists it), or destroy the pool " +
		"with `pveceph pool destroy`. To stop managing it instead, use a removed block with destroy = false"
}

// errUsageUnknown is the cause for a pool of which Ceph does not know the usage.
var errUsageUnknown = errors.New("a pool that may contain data is never destroyed. Check with `ceph -s` that a manager and the OSDs are running, " +
	"and try again. If you know that the pool is empty, destroy it with `pveceph pool destroy`")

func isUsageUnknown(err error) bool { return errors.Is(err, errUsageUnknown) }

// mayClear reports whether a failed check can pass by waiting: Ceph may still count data that the run has deleted.
func mayClear(err error) bool {
	return isUsageUnknown(err) || errors.As(err, new(*poolDataError))
}

// awaitEmpty repeats a check until it has passed for [usageDelay], so that it also covers the latest writes. After an
// error for which isWorthWaiting is true, it starts over, until [usageTimeout].
func awaitEmpty(ctx context.Context, client *proxmox.Client, isWorthWaiting func(error) bool, check func() error) error {
	start := client.Clock.Now()
	var emptySince time.Time
	return client.Retry(ctx, func() (again bool, err error) {
		asked := client.Clock.Now()
		if err := check(); err != nil {
			emptySince = time.Time{}
			return isWorthWaiting(err) && asked.Sub(start) < client.Paced(usageTimeout), err
		}
		if emptySince.IsZero() {
			emptySince = client.Clock.Now()
		}
		return asked.Sub(emptySince) < client.Paced(usageDelay), nil
	})
}

// awaitUsage repeats the check of a plan for up to [usageDelay] while the usage is unknown. It is for some seconds
// after any pool was created, or after the autoscaler has split its placement groups.
func awaitUsage(ctx context.Context, client *proxmox.Client, check func() error) error {
	start := client.Clock.Now()
	return client.Retry(ctx, func() (again bool, err error) {
		err = check()
		return isUsageUnknown(err) && client.Clock.Now().Sub(start) < client.Paced(usageDelay), err
	})
}

// checkEmpty fails unless Ceph reports that the pools are empty, and its manager is running. PVE itself checks only the
// volumes of the storages that are still configured.
func (p *cephPools) checkEmpty(ctx context.Context, client *proxmox.Client, names []string) error {
	if len(names) == 0 {
		return nil
	}
	var hasManagerResponded bool
	for _, name := range names {
		status, err := client.Objects.Read(ctx, cephStatusPath, p.at(name), url.Values{"verbose": {"1"}})
		if err != nil || len(status) != 1 {
			return fmt.Errorf("cannot read whether Ceph pool %s is empty: %w", name, cmp.Or(err, errUsageUnknown))
		}
		if status[0]["id"] != p.byName[name]["pool"] {
			return fmt.Errorf("another Ceph pool has taken the name %s, and nothing was deleted. Plan again", name)
		}
		if err := checkUnused(name, status[0]); err != nil {
			return err
		}
		hasManagerResponded = status[0]["autoscale_status"] != ""
	}
	if err := p.checkReported(ctx, client); err != nil || hasManagerResponded {
		return err
	}
	return p.checkManagerResponds(ctx, client)
}

// checkUnused fails unless the status of a pool shows no data.
func checkUnused(name string, status proxmox.Object) error {
	usage := nested(status["statistics"])
	switch count, bytes := usage["objects"], usage["stored"]; {
	case count == "" || bytes == "":
		return fmt.Errorf("the usage of Ceph pool %s is not reported, and %w", name, errUsageUnknown)
	case count == "0" && bytes == "0":
	case status["application_list"] == "rbd" && bytes == "19" && slices.Contains([]string{"1", "2", "3"}, count):
		// After its last image, RBD leaves rbd_info with 19 bytes, and an empty directory and trash. An image
		// adds at least two objects and its ID.
	default:
		return &poolDataError{pool: name, objects: count, bytes: bytes}
	}
	if usage["max_avail"] == "0" {
		return fmt.Errorf("the usage of Ceph pool %s is unknown, because no OSD reports space for it, and %w", name, errUsageUnknown)
	}
	return nil
}

// checkReported fails if Ceph has no active manager, or placement groups that no OSD reports. Those count as empty, or
// with their last usage, and Ceph does not say to which pools they belong.
func (p *cephPools) checkReported(ctx context.Context, client *proxmox.Client) error {
	status, err := client.Objects.ReadShared(ctx, cephHealthPath, p.at(""), nil)
	if err != nil || len(status) != 1 {
		return fmt.Errorf("cannot read the status of Ceph: %w", cmp.Or(err, errUsageUnknown))
	}
	if nested(status[0]["mgrmap"])["available"] != "1" {
		return fmt.Errorf("the usage is unknown, because Ceph has no active manager, and %w", errUsageUnknown)
	}
	states := proxmox.NestedObjects(nested(status[0]["pgmap"])["pgs_by_state"])
	if len(states) == 0 {
		return fmt.Errorf("the state of Ceph's placement groups is not reported, and %w", errUsageUnknown)
	}
	for _, state := range states {
		if strings.Contains(state["state_name"], "unknown") || strings.Contains(state["state_name"], "stale") {
			return fmt.Errorf("the usage is unknown for %s of Ceph's placement groups, and %w", state["count"], errUsageUnknown)
		}
	}
	return nil
}

// checkManagerResponds reads the list of OSDs, which only a running manager can serve. The monitors call a stopped
// manager active for half a minute. The autoscaler's status is the same proof, but a running manager can lack that.
func (p *cephPools) checkManagerResponds(ctx context.Context, client *proxmox.Client) error {
	if _, err := client.Objects.ReadShared(ctx, cephOSDsPath, p.at(""), nil); err != nil {
		return fmt.Errorf("the usage is unknown, because Ceph's manager does not respond (%v), and %w", err, errUsageUnknown) //nolint:errorlint // The remedy is that of errUsageUnknown.
	}
	return nil
}
