package chaos

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
)

// unmanagedGuest is an unmanaged guest in its original state.
type unmanagedGuest struct {
	byhand.Guest
	config map[string]string
	status string
	// volumes is nil until they have been listed successfully.
	volumes map[string]string
	// tasks holds the earlier tasks of its VMID, which may have been used before.
	tasks map[string]bool
}

// createUnmanagedGuests creates unmanaged guests with the names of managed ones. Some are running, one is a
// copy of the template, and one has a copied marker. The lab's own guests are unmanaged too.
func (c *trial) createUnmanagedGuests() {
	ctx := context.Background()
	first := c.target.UnmanagedVMID(0)
	copied := marker + "5f0c1f3e-6a7b-4c8d-9e0f-112233445566/" + strconv.Itoa(first)
	for vmid, params := range map[int]byhand.Params{
		first:     {"name": "chaos-0", "scsi0": "local-lvm:1"},
		first + 1: {"name": "theirs", "onboot": 1},
		first + 2: {"name": "chaos-1", "description": copied},
		fenced:    {"name": "chaos-0", "net0": "virtio,bridge=vmbr0"},
	} {
		acctest.Must(c.t, c.hand.CreateVM(ctx, "pve2", vmid, params))
		acctest.Must(c.t, c.hand.Power(ctx, vmid, "start"))
	}
	acctest.Must(c.t, c.hand.Clone(ctx, c.target.Template, first+3, "chaos-1", nil))
	acctest.Must(c.t, c.hand.Task(ctx, http.MethodPost, "/nodes/pve1/lxc", byhand.Params{
		"vmid": first + 4, "hostname": hostname, "ostemplate": templates[0], "rootfs": "local-lvm:2",
	}))
	acctest.Must(c.t, c.hand.Task(ctx, http.MethodPost, "/nodes/"+fencedNode+"/lxc", byhand.Params{
		"vmid": fencedContainer, "ostemplate": templates[0], "rootfs": "local-lvm:1",
	}))
	c.makeLender()
	guests, err := c.hand.Guests(ctx)
	acctest.Must(c.t, err)
	for _, guest := range guests {
		c.addUnmanaged(guest)
	}
}

// addUnmanaged records an unmanaged guest's current state.
func (c *trial) addUnmanaged(guest byhand.Guest) {
	if isFenced(guest.VMID) {
		return
	}
	tasks := map[string]bool{}
	for _, task := range c.tasks() {
		if task.ID == strconv.Itoa(guest.VMID) {
			tasks[task.UPID] = true
		}
	}
	config := c.readable(guest)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.unmanaged[guest.VMID] = unmanagedGuest{guest, config, c.status(guest), c.volumesOf(guest, config), tasks}
}

func (c *trial) isStranger(vmid int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, is := c.unmanaged[vmid]
	return is || isFenced(vmid)
}

// config reads a guest's configuration, or returns nil if it has none.
func (c *trial) config(guest byhand.Guest) map[string]string {
	var raw map[string]any
	path := fmt.Sprintf("/nodes/%s/%s/%d/config", guest.Node, guest.Type, guest.VMID)
	if err := c.hand.Call(context.Background(), http.MethodGet, path, nil, &raw); err != nil {
		return nil
	}
	config := map[string]string{}
	for key, value := range raw {
		config[key] = fmt.Sprint(value)
	}
	return config
}

// readable reads an existing guest's configuration, and retries because its node may be offline.
func (c *trial) readable(guest byhand.Guest) map[string]string {
	for range 1200 {
		if config := c.config(guest); config != nil {
			return config
		}
		time.Sleep(50 * time.Millisecond)
	}
	c.t.Errorf("%s %d cannot be read", guest.Type, guest.VMID)
	return nil
}

func (c *trial) status(guest byhand.Guest) string {
	var status struct {
		Status string `json:"status"`
	}
	path := fmt.Sprintf("/nodes/%s/%s/%d/status/current", guest.Node, guest.Type, guest.VMID)
	if err := c.hand.Call(context.Background(), http.MethodGet, path, nil, &status); err != nil {
		return err.Error()
	}
	return status.Status
}

// task is an entry in a node's task list.
type task struct {
	UPID string `json:"upid"`
	Type string `json:"type"`
	ID   string `json:"id"`
	User string `json:"user"`
	// Token is the token's name, if a token started the task.
	Token string `json:"tokenid"`
}

func (c *trial) tasks() []task {
	var all []task
	for _, node := range allNodes {
		var tasks []task
		err := c.hand.Call(context.Background(), http.MethodGet, "/nodes/"+node+"/tasks", byhand.Params{"limit": 100000, "source": "all"}, &tasks)
		acctest.Must(c.t, err)
		all = append(all, tasks...)
	}
	return all
}

// checkUnmanaged checks that each unmanaged guest has its original configuration, digest and power
// state, and no task started by the provider. The only exception is cloning a template.
func (c *trial) checkUnmanaged(when string) {
	c.t.Helper()
	tasks := c.tasks()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.unmanaged {
		if config := c.config(s.Guest); !maps.Equal(config, s.config) {
			c.t.Errorf("%s: unmanaged %s %d changed from %v to %v", when, s.Type, s.VMID, s.config, config)
		}
		if status := c.status(s.Guest); status != s.status {
			c.t.Errorf("%s: the status of unmanaged %s %d changed from %s to %s", when, s.Type, s.VMID, s.status, status)
		}
		for _, task := range tasks {
			if task.ID != strconv.Itoa(s.VMID) || s.tasks[task.UPID] || !c.startedByProvider(task) || task.Type == "qmclone" && s.Template == 1 {
				continue
			}
			c.t.Errorf("%s: the provider started a task on an unmanaged guest: %s", when, task.UPID)
		}
	}
	config := c.config(byhand.Guest{VMID: fenced, Type: "qemu", Node: "pve2"})
	if config["net0"] == "" || config["name"] != "chaos-0" || strings.Contains(config["description"], marker) {
		c.t.Errorf("%s: the fenced VM's configuration changed to %v", when, config)
	}
}

// startedByProvider reports whether the provider's token started a task.
func (c *trial) startedByProvider(task task) bool {
	return strings.Contains(task.UPID, ":"+c.target.TokenID+":") || task.User+"!"+task.Token == c.target.TokenID
}
