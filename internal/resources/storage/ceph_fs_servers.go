package storage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/proxmox"
)

// Ceph's systemd unit allows a metadata server startLimit starts within startInterval.
const (
	startLimit    = 3
	startInterval = 30 * time.Minute

	// maxRecentTasks is how many tasks of a node are searched for those starts.
	maxRecentTasks = 5000
)

// serversToStop returns the standbys, and then the servers of a file system. It returns none if no server has the file system.
func serversToStop(servers []proxmox.Object, fs string) []proxmox.Object {
	var standbys, serving []proxmox.Object
	for _, each := range servers {
		if each["fs_name"] == fs {
			serving = append(serving, each)
		} else if isStandby(each) {
			standbys = append(standbys, each)
		}
	}
	if len(serving) == 0 {
		return nil
	}
	return append(standbys, serving...)
}

// announceStops names the servers that the deletion of a file system stops, and the file systems that lose their standby.
func (f cephFileSystems) announceStops(c *objects.Change, servers []proxmox.Object) {
	name := c.State.Text("name")
	stopping := serversToStop(servers, name)
	if len(stopping) == 0 {
		return
	}
	detail := fmt.Sprintf("To delete Ceph file system %s, the apply stops its metadata servers and all standbys for about a minute, and then starts them again. These are now: %s.",
		name, describeServers(stopping))
	var others []string
	for _, fs := range f.all {
		isItsHotStandby := func(server proxmox.Object) bool { return isHotStandby(server) && server["fs_name"] == fs["name"] }
		if fs["name"] != name && !slices.ContainsFunc(servers, isItsHotStandby) {
			others = append(others, fs["name"])
		}
	}
	if staying := c.Staying(objects.Users("ceph_fs", "Ceph file system", others)); len(staying) > 0 && isStandby(stopping[0]) {
		detail += " These file systems have no standby meanwhile: " + objects.JoinNames(staying) + "."
	}
	c.Diags.AddWarning("Deleting a Ceph file system stops metadata servers", detail)
}

// warnOfServersLeftStopped names the servers that a killed deletion may have stopped.
func warnOfServersLeftStopped(c *objects.Change, servers []proxmox.Object) {
	if stopped := slices.DeleteFunc(slices.Clone(servers), isRunning); len(stopped) > 0 {
		c.Diags.AddWarning("Ceph metadata servers stay stopped", fmt.Sprintf("These servers are not running, and deleting Ceph file system %s does not start them: %s. "+
			"If an interrupted destroy has stopped them, start them under Ceph > CephFS of a node.", c.State.Text("name"), describeServers(stopped)))
	}
}

func describeServers(servers []proxmox.Object) string {
	var names []string
	for _, each := range servers {
		names = append(names, each["name"]+" on "+each["host"])
	}
	return objects.JoinNames(names)
}

// checkCanRestart fails if systemd would refuse to start one of the servers again. If a node's tasks cannot be read,
// the start itself reports that.
func checkCanRestart(ctx context.Context, client *proxmox.Client, servers []proxmox.Object, fs string) error {
	for _, each := range servers {
		starts, err := recentStarts(ctx, client, each)
		if err != nil || len(starts) < startLimit {
			continue
		}
		return fmt.Errorf("metadata server %s on node %s would have to be restarted, but systemd allows only %d starts in half an hour, and it has had those. "+
			"Try again after %s. Or run `ceph fs fail %s` on a node, which takes the file system offline without a restart, and try again at once",
			each["name"], each["host"], startLimit, starts[startLimit-1].Add(startInterval).Format("15:04:05 -0700"), fs)
	}
	return nil
}

// recentStarts returns when tasks have started a server within [startInterval], newest first and in its node's time zone.
func recentStarts(ctx context.Context, client *proxmox.Client, server proxmox.Object) ([]time.Time, error) {
	now, err := client.Nodes.Time(ctx, server["host"])
	if err != nil {
		return nil, err
	}
	tasks, err := client.Tasks.List(ctx, server["host"], proxmox.TaskFilter{Since: now.Add(-startInterval), Limit: maxRecentTasks})
	var starts []time.Time
	for _, task := range tasks {
		isStart := slices.Contains([]string{createServerTask, "srvstart", "srvrestart"}, task.UPID.Type)
		if !isStart || task.UPID.ID != "mds."+server["name"] {
			continue
		}
		starts = append(starts, task.UPID.Start.In(now.Location()))
		if task.UPID.Type == createServerTask { // systemd forgets the starts of an earlier server of this name.
			break
		}
	}
	return starts, err
}

// stopServers stops the servers of [serversToStop]. It returns those that may have stopped, also after an error.
func (f cephFileSystems) stopServers(ctx context.Context, client *proxmox.Client, name string) (stopped []proxmox.Object, err error) {
	servers, err := listServers(ctx, client, f.node, false)
	if err != nil {
		return nil, err
	}
	stopping := serversToStop(servers, name)
	if err := checkCanRestart(ctx, client, stopping, name); err != nil {
		return nil, err
	}
	for _, each := range stopping {
		stopped = append(stopped, each)
		if err := setRunning(ctx, client, each, false); err != nil {
			return stopped, fmt.Errorf("cannot stop metadata server %s: %w", each["name"], err)
		}
	}
	lacks := errors.New("a metadata server still serves it. Run `ceph fs fail " + name + "` on a node, and try again")
	return stopped, awaitServers(ctx, client, f.node, lacks, func(now []proxmox.Object) bool { return len(serversToStop(now, name)) == 0 })
}

// startServers starts each of the servers, even after a timeout or an interrupt. It then waits until they have joined
// Ceph, because one that joins during the next destroy would take over that file system.
func (f cephFileSystems) startServers(ctx context.Context, client *proxmox.Client, servers []proxmox.Object) error {
	var failures []error
	var started []proxmox.Object
	for _, each := range slices.Backward(servers) {
		undoing, cancel := objects.Undoing(ctx)
		if err := setRunning(undoing, client, each, true); err != nil {
			failures = append(failures, stillStoppedError(each, err))
		} else {
			started = append(started, each)
		}
		cancel()
	}
	for _, each := range started {
		err := awaitServers(ctx, client, f.node, errors.New("it has not joined Ceph"), hasJoined(each["name"]))
		if err != nil && ctx.Err() == nil {
			failures = append(failures, stillStoppedError(each, err))
		}
	}
	return errors.Join(failures...)
}

// stillStoppedError names reset-failed, because starts outside PVE's tasks also count towards [startLimit].
func stillStoppedError(server proxmox.Object, cause error) error {
	return fmt.Errorf("metadata server %[1]s may still be stopped: run `systemctl reset-failed ceph-mds@%[1]s` on node %[2]s, and start it under Ceph > CephFS: %[3]w",
		server["name"], server["host"], cause)
}
