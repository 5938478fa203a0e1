package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/cli"
)

// name is the name of both the managed VM and the unmanaged one.
const name = "lifecycle-test"

// vm is the test configuration. The VM is never started, so it causes no network traffic.
const vm = block + `
resource "proxmox_vm" "it" {
  name     = "` + name + `"
  template = %d
  cpu      = { cores = %d }
  tags     = ["lifecycle"]
  power    = "stopped"
}
`

// lifecycle tests a managed VM next to an unmanaged VM with the same name.
type lifecycle struct {
	n             *node
	w             *cli.Workspace
	unmanagedVMID int
	// before is the unmanaged VM's initial configuration.
	before map[string]string
	// reserved lists the VMID reservations that existed before the run.
	reserved []string
	vmid     int
	// started is set once something may have been created.
	started bool
}

// lifecycleSteps returns the steps that create, change and destroy.
func lifecycleSteps(n *node, w *cli.Workspace) []step {
	l := &lifecycle{n: n, w: w, unmanagedVMID: n.first + (n.last-n.first)/2}
	return []step{
		{name: "range is free", do: l.requireEmptyRange},
		{name: "create an unmanaged VM", do: l.createUnmanaged},
		{name: "create", do: l.create},
		{name: "second plan is empty", do: l.planEmpty},
		{name: "change in place", do: l.change},
		{name: "drift is seen and repaired", do: l.drift},
		{name: "destroy", do: l.destroy},
		{name: "the unmanaged VM is untouched", do: l.untouched},
		{name: "clean up", do: l.cleanUp, always: true},
	}
}

// requireEmptyRange fails if the range contains a guest, because cleanup destroys guests in the range.
func (l *lifecycle) requireEmptyRange(ctx context.Context) (string, error) {
	existing, err := l.n.inRange(ctx)
	if err != nil {
		return "", err
	}
	if len(existing) > 0 {
		return "", fmt.Errorf("guest %d on %s is in PROXMOX_VMID_RANGE: choose a range without guests", existing[0].VMID, existing[0].Node)
	}
	l.reserved, err = l.n.reserved(ctx)
	return "", err
}

func (l *lifecycle) createUnmanaged(ctx context.Context) (string, error) {
	l.started = true
	params := byhand.Params{"name": name, "description": "made by hand"}
	if l.n.pool != "" {
		params["pool"] = l.n.pool
	}
	if err := l.n.hand.CreateVM(ctx, l.n.name, l.unmanagedVMID, params); err != nil {
		return "", err
	}
	var err error
	l.before, err = l.n.hand.Config(ctx, l.unmanagedVMID)
	return fmt.Sprintf("VM %d, with the same name", l.unmanagedVMID), err
}

func (l *lifecycle) apply(ctx context.Context, cores int) error {
	if err := l.w.Write(fmt.Sprintf(vm, l.n.template, cores)); err != nil {
		return err
	}
	if _, err := l.w.Apply(ctx); err != nil {
		return err
	}
	state, err := l.w.State()
	if err != nil {
		return err
	}
	it, _ := state.Resource("proxmox_vm.it")
	vmid, _ := it.Values["vmid"].(float64)
	if l.vmid != 0 && l.vmid != int(vmid) {
		return fmt.Errorf("VM %d was replaced by VM %d", l.vmid, int(vmid))
	}
	l.vmid = int(vmid)
	return l.requireCores(ctx, cores)
}

func (l *lifecycle) requireCores(ctx context.Context, cores int) error {
	config, err := l.n.hand.Config(ctx, l.vmid)
	if err != nil {
		return err
	}
	if config["cores"] != strconv.Itoa(cores) || config["name"] != name {
		return fmt.Errorf("VM %d %q has %s cores, not %d", l.vmid, config["name"], config["cores"], cores)
	}
	return nil
}

func (l *lifecycle) create(ctx context.Context) (string, error) {
	if err := l.apply(ctx, 1); err != nil {
		return "", err
	}
	if l.vmid == l.unmanagedVMID {
		return "", fmt.Errorf("the provider took over the unmanaged VM of the same name")
	}
	return fmt.Sprintf("VM %d", l.vmid), nil
}

func (l *lifecycle) planEmpty(ctx context.Context) (string, error) {
	changes, output, err := l.w.Plan(ctx)
	if err == nil && changes {
		err = errors.New("it has changes: " + output)
	}
	return "", err
}

func (l *lifecycle) change(ctx context.Context) (string, error) {
	return "2 cores", l.apply(ctx, 2)
}

func (l *lifecycle) drift(ctx context.Context) (string, error) {
	if err := l.n.hand.Configure(ctx, l.vmid, byhand.Params{"cores": 3}); err != nil {
		return "", err
	}
	changes, _, err := l.w.Plan(ctx)
	if err != nil {
		return "", err
	}
	if !changes {
		return "", errors.New("the plan did not detect the manual change of cores")
	}
	return "manually set to 3 cores, restored to 2", l.apply(ctx, 2)
}

func (l *lifecycle) destroy(ctx context.Context) (string, error) {
	if _, err := l.w.Destroy(ctx); err != nil {
		return "", err
	}
	existing, err := l.n.inRange(ctx)
	if err != nil {
		return "", err
	}
	if len(existing) != 1 || existing[0].VMID != l.unmanagedVMID {
		return "", fmt.Errorf("the range contains %v, but should contain only the unmanaged VM", existing)
	}
	return fmt.Sprintf("VM %d is gone", l.vmid), nil
}

func (l *lifecycle) untouched(ctx context.Context) (string, error) {
	after, err := l.n.hand.Config(ctx, l.unmanagedVMID)
	if err != nil {
		return "", err
	}
	if !maps.Equal(l.before, after) {
		return "", fmt.Errorf("VM %d changed from %v to %v", l.unmanagedVMID, l.before, after)
	}
	return fmt.Sprintf("VM %d is unchanged", l.unmanagedVMID), nil
}

// cleanUp destroys what this run created, even after a failure: the range was empty, and both VMs
// have the test name. It reads the name from the configuration, because the cluster's list lacks a
// new guest's name for ten seconds.
func (l *lifecycle) cleanUp(ctx context.Context) (string, error) {
	if !l.started {
		return "", errSkipped
	}
	_, failed := l.w.Destroy(ctx)
	existing, err := l.n.inRange(ctx)
	if err != nil {
		return "", errors.Join(failed, err)
	}
	for _, guest := range existing {
		config, err := l.n.hand.Config(ctx, guest.VMID)
		if err == nil && config["name"] != name {
			err = fmt.Errorf("guest %d %q appeared in the range meanwhile, and is left alone", guest.VMID, config["name"])
		}
		if err == nil {
			err = l.n.hand.Destroy(ctx, guest.VMID)
		}
		failed = errors.Join(failed, err)
	}
	return fmt.Sprintf("%d destroyed", len(existing)), errors.Join(failed, l.releaseReservations(ctx))
}

// releaseReservations deletes the VMID reservations of this run, unless they have replaced earlier ones.
func (l *lifecycle) releaseReservations(ctx context.Context) error {
	reserved, err := l.n.reserved(ctx)
	if err != nil {
		return err
	}
	for _, pool := range l.reserved {
		if !slices.Contains(reserved, pool) {
			return nil
		}
	}
	for _, pool := range reserved {
		if !slices.Contains(l.reserved, pool) {
			err = errors.Join(err, l.n.hand.Call(ctx, http.MethodDelete, "/pools", byhand.Params{"poolid": pool}, nil))
		}
	}
	return err
}
