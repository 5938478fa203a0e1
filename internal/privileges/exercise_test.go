package privileges_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/fencing"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/ctreinstall"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// exercises perform each capability with the same calls as the provider.
var exercises = map[string]func(context.Context, *subject) error{
	"cluster.identity": func(ctx context.Context, s *subject) error {
		_, err := s.Cluster.Identity(ctx)
		return err
	},
	"vm.create":                  exerciseClone,
	"vm.create-without-template": exerciseVM,
	"vm.copy-disk":               exerciseSettings(map[string]string{"scsi0": "shared-nfs:0,import-from=" + benchDisk}),
	"vm.import":                  exerciseSettings(map[string]string{"scsi0": "shared-nfs:0,import-from=" + benchImage}),
	"vm.cloud-init": exerciseSettings(map[string]string{
		"ide2": "shared-nfs:cloudinit", "ciuser": "ops",
	}),
	"vm.cloud-init-regenerate": exerciseRegenerate,
	"vm.cloud-init-settings":   exerciseSettings(map[string]string{"ciuser": "ops"}),
	"vm.snippets":              exerciseSettings(map[string]string{"cicustom": "vendor=local:snippets/vendor.yaml"}),
	"vm.cdrom":                 exerciseCDROM,
	"vm.host-cdrom":            exerciseSettings(map[string]string{"sata1": "cdrom,media=cdrom"}),
	"vm.seed":                  exerciseSeedDrive,
	"vm.hardware":              exerciseSettings(map[string]string{"vga": "serial0", "serial0": "socket", "rng0": "source=/dev/urandom"}),
	"vm.usb":                   exerciseSettings(map[string]string{"usb0": "mapping=dongle"}),
	"vm.pci":                   exerciseSettings(map[string]string{"hostpci0": "mapping=gpu"}),
	"vm.virtiofs":              exerciseSettings(map[string]string{"virtiofs0": "share"}),
	"vm.cpu-model":             exerciseSettings(map[string]string{"cpu": "custom-fleet"}),
	"vm.hwrng":                 exerciseSettings(map[string]string{"rng0": "source=/dev/hwrng"}),
	"vm.startup-order":         exerciseSettings(map[string]string{"startup": "order=1"}),
	"vm.migrate":               exerciseMigrate,
	"vm.create-elsewhere":      exerciseRelocation,
	"vm.addresses":             exerciseAddresses,
	"vm.cloud-init-status":     exerciseCloudInitStatus,
	"id-ledger":                exerciseLedger,
	"pool.join":                exerciseJoinPool,
	"container.create":         exerciseContainer(false),
	"container.privileged":     exerciseContainer(true),
	"container.migrate":        exerciseContainerMigrate,
	"container.clone":          exerciseContainerClone,
	"volume":                   exerciseVolume,
	"volume.guard":             exerciseSettings(map[string]string{"machine": "q35", "usb0": "mapping=" + records.GuardMapping}),
	"volume.attach":            exerciseSettings(map[string]string{"scsi1": benchDisk}),
	"vm.lun":                   exerciseSettings(map[string]string{"scsi1": benchLUN}),
	"vm.restore":               exerciseRestore,
	"container.restore":        exerciseRestore,
	"snapshot":                 exerciseSnapshot,
	"snapshot.rollback":        exerciseRollback,
	"backup":                   exerciseBackup(""),
	"backup.prune":             exerciseBackup("keep-last=1"),
	"seed_iso":                 exerciseSeed,
	"image":                    exerciseImage(proxmox.LocalFile{Size: 5, SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte("image"))), Open: func() io.Reader { return strings.NewReader("image") }}),
	"image.oci":                exerciseImage(proxmox.OCIImage{Reference: "nginx:1"}),
	"image.url":                exerciseImage(proxmox.Download{URL: "https://images.example.com/a.iso"}),

	"firewall":          exerciseGuestFirewall,
	"firewall.log":      exerciseFirewallLog,
	"firewall.node-log": exerciseNodeLog,
	"firewall.node": func(ctx context.Context, s *subject) error {
		return exerciseFirewall(ctx, s, proxmox.FirewallScope{Kind: proxmox.FirewallNode, Node: "pve1"})
	},
	"firewall.vnet": func(ctx context.Context, s *subject) error {
		return exerciseFirewall(ctx, s, proxmox.FirewallScope{Kind: proxmox.FirewallVNet, VNet: "web"})
	},
	"firewall.cluster": exerciseClusterFirewall,

	"sdn.status": func(ctx context.Context, s *subject) error {
		_, err := s.Objects.Read(ctx, "/nodes/{node}/sdn/zones/{zone}/content", map[string]string{"node": "pve1", "zone": "lab"}, nil)
		return err
	},

	"guest.ha":          exerciseHA,
	"guest.replication": exerciseReplicate,

	"vm.stop":          exerciseStop,
	"vm.start":         exerciseStart,
	"vm.link-down":     exerciseLinkDown,
	"vm.link-up":       exerciseLinkUp,
	"node.stop-guests": exerciseFenceNode(fencing.StopGuests),
	"node.shutdown":    exerciseFenceNode(fencing.Shutdown),

	"replication.lag":       exerciseReplication,
	"replication-jobs.list": exerciseReplication,
	"probe.agent-ping":      exercisePing,
	"probe.service":         exerciseService,
	"guest.file":            exerciseGuestFile,
	"guest.command":         exerciseGuestCommand,
	"node.status":           exerciseNodeStatus,
	"storage.status":        exerciseStorageStatus,
	"vms.list":              exerciseList,
	"vm.nics": func(ctx context.Context, s *subject) error {
		_, err := s.VMs.Config(ctx, "pve1", s.bench.agentVMID)
		return err
	},
}

// exerciseClone creates, changes and destroys a proxmox_vm that is a clone.
func exerciseClone(ctx context.Context, s *subject) error {
	if _, err := s.VMs.Config(ctx, "pve1", benchTemplate); err != nil {
		return err
	}
	created, err := lifecycle.CreateClone(ctx, s.Client, lifecycle.CloneSpec{
		TemplateNode: "pve1", Template: benchTemplate, Name: "web", UID: records.NewUID(), VMID: s.vmid, Storage: "shared-nfs",
	})
	if err != nil {
		return err
	}
	return s.changeAndDestroy(ctx, created)
}

// exerciseVM does the same for a proxmox_vm without a template.
func exerciseVM(ctx context.Context, s *subject) error {
	created, err := lifecycle.CreateVM(ctx, s.Client, lifecycle.VMSpec{
		Node: "pve1", Name: "web", UID: records.NewUID(), VMID: s.vmid, Settings: map[string]string{"scsi0": "shared-nfs:2", "scsihw": "virtio-scsi-single"},
	})
	if err != nil {
		return err
	}
	return s.changeAndDestroy(ctx, created)
}

// changeAndDestroy changes a new VM in the usual ways and destroys it.
func (s *subject) changeAndDestroy(ctx context.Context, created lifecycle.Created) error {
	guest := created.Guest
	if _, err := lifecycle.Grow(ctx, s.Client, guest, created.Own, "scsi0", 4<<30, nil); err != nil {
		return err
	}
	for _, change := range []map[string]string{
		{"cores": "1"}, {"memory": "1024"}, {"net0": "virtio,bridge=vmbr0"}, {"tags": "web", "onboot": "0"},
	} {
		if err := s.configure(ctx, guest, change); err != nil {
			return err
		}
	}
	for _, want := range []lifecycle.PowerState{lifecycle.PowerRunning, lifecycle.PowerPaused, lifecycle.PowerRunning, lifecycle.PowerStopped} {
		if _, err := lifecycle.Power(ctx, s.Client, guest, nil, want, lifecycle.PowerOptions{}); err != nil {
			return err
		}
	}
	if _, err := lifecycle.Move(ctx, s.Client, guest, nil, "scsi0", "shared-nfs", "raw", nil); err != nil {
		return err
	}
	_, err := lifecycle.Destroy(ctx, s.Client, guest, lifecycle.DestroyOptions{})
	return err
}

// exerciseSettings changes a managed VM.
func exerciseSettings(settings map[string]string) func(context.Context, *subject) error {
	return func(ctx context.Context, s *subject) error {
		guest, err := s.createVM(ctx, nil)
		if err != nil {
			return err
		}
		return s.configure(ctx, guest, settings)
	}
}

func exerciseRegenerate(ctx context.Context, s *subject) error {
	guest, err := s.createVM(ctx, byhand.Params{"ide2": "shared-nfs:cloudinit"})
	if err != nil {
		return err
	}
	return lifecycle.RegenerateCloudInit(ctx, s.Client, guest, nil)
}

func exerciseCDROM(ctx context.Context, s *subject) error {
	volume := fmt.Sprintf("seeds:iso/tools-%d.iso", s.vmid)
	if err := s.bench.admin.UploadImage(ctx, "pve1", volume, []byte("image")); err != nil {
		return err
	}
	return exerciseSettings(map[string]string{"ide2": volume + ",media=cdrom"})(ctx, s)
}

func exerciseSeedDrive(ctx context.Context, s *subject) error {
	volume := fmt.Sprintf("seeds:iso/own-%d.iso", s.vmid)
	if err := s.bench.admin.UploadImage(ctx, "pve1", volume, []byte("image")); err != nil {
		return err
	}
	guest, err := s.createVM(ctx, byhand.Params{"ide2": "shared-nfs:cloudinit"})
	if err != nil {
		return err
	}
	return s.configure(ctx, guest, map[string]string{"ide2": volume + ",media=cdrom"})
}

func exerciseMigrate(ctx context.Context, s *subject) error {
	guest, err := s.createVM(ctx, byhand.Params{"scsi0": "shared-nfs:1"})
	if err != nil {
		return err
	}
	if _, err := s.VMs.CheckMigration(ctx, "pve1", guest.VMID, "pve2"); err != nil {
		return err
	}
	_, err = lifecycle.Migrate(ctx, s.Client, guest, nil, "pve2", "", lifecycle.PowerOptions{})
	return err
}

// exerciseRelocation moves a new VM from a storage on its template's node to one on its target
// node.
func exerciseRelocation(ctx context.Context, s *subject) error {
	guest, err := s.createVM(ctx, byhand.Params{"scsi0": "local-lvm:1"})
	if err != nil {
		return err
	}
	_, err = lifecycle.Migrate(ctx, s.Client, guest, nil, "pve2", "shared-nfs", lifecycle.PowerOptions{})
	return err
}

func exerciseContainerMigrate(ctx context.Context, s *subject) error {
	guest := proxmox.Guest{Kind: guestconfig.KindContainer, Node: "pve1", VMID: s.vmid, UID: records.NewUID()}
	if err := s.bench.admin.Task(ctx, http.MethodPost, "/nodes/pve1/lxc", byhand.Params{
		"vmid": s.vmid, "pool": "terraform", "ostemplate": pvetest.OldTemplate, "rootfs": "shared-nfs:1", "description": records.Marker{UID: guest.UID, VMID: guest.VMID}.String(),
	}); err != nil {
		return err
	}
	_, err := lifecycle.Migrate(ctx, s.Client, guest, nil, "pve2", "", lifecycle.PowerOptions{})
	return err
}

func exerciseAddresses(ctx context.Context, s *subject) error {
	if _, err := s.VMs.Pending(ctx, "pve1", s.bench.agentVMID); err != nil {
		return err
	}
	_, err := s.VMs.AgentInterfaces(ctx, "pve1", s.bench.agentVMID)
	return err
}

func exerciseCloudInitStatus(ctx context.Context, s *subject) error {
	if _, err := s.VMs.Pending(ctx, "pve1", s.bench.agentVMID); err != nil {
		return err
	}
	_, err := s.VMs.CloudInitDone(ctx, "pve1", s.bench.agentVMID)
	return err
}

func exerciseLedger(ctx context.Context, s *subject) error {
	child := "terraform/id-" + strconv.Itoa(s.vmid)
	if err := s.Pools.Create(ctx, child, ""); err != nil {
		return err
	}
	pools, err := s.Pools.List(ctx)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(pools, func(p proxmox.Pool) bool { return p.ID == child }) {
		return hidden(child, "Pool.Audit")
	}
	return s.Pools.Delete(ctx, child)
}

// exerciseJoinPool moves a VM from the first pool of the scope to the second.
func exerciseJoinPool(ctx context.Context, s *subject) error {
	guest, err := s.createVM(ctx, byhand.Params{"pool": s.scope["pool"][0]})
	if err != nil {
		return err
	}
	target := s.scope["pool"][1]
	if err := s.bench.admin.Call(ctx, http.MethodPost, "/pools", byhand.Params{"poolid": target}, nil); err != nil {
		return err
	}
	if err := lifecycle.MoveToPool(ctx, s.Client, guest, target); err != nil {
		return err
	}
	if listed, _, err := s.View.Guest(ctx, s.vmid); err != nil || listed.Pool != target {
		return hidden("its pool", "Pool.Audit")
	}
	return nil
}

// exerciseContainer creates, reinstalls and destroys a proxmox_container. Its privileges come from
// the pool, because a reinstall destroys the container, and PVE then drops the ACL entries on it.
func exerciseContainer(privileged bool) func(context.Context, *subject) error {
	return func(ctx context.Context, s *subject) error {
		spec := lifecycle.ContainerSpec{
			Node: "pve1", Template: pvetest.OldTemplate, Name: "db", UID: records.NewUID(), Source: "old", VMID: s.vmid, Privileged: privileged, Pool: "terraform",
			Settings: map[string]string{
				"rootfs": "local-lvm:4", "mp0": "local-lvm:1,mp=/data", "net0": "name=eth0,bridge=vmbr0,ip=dhcp",
				"cores": "1", "memory": "256", "tags": "db",
			},
		}
		created, err := lifecycle.CreateContainer(ctx, s.Client, spec)
		if err != nil {
			return err
		}
		guest := created.Guest
		for _, change := range []map[string]string{{"cores": "2"}, {"memory": "512"}, {"net0": "name=eth0,bridge=vmbr0"}, {"onboot": "1"}} {
			if err := s.configure(ctx, guest, change); err != nil {
				return err
			}
		}
		if _, err := lifecycle.Grow(ctx, s.Client, guest, nil, "rootfs", 5<<30, nil); err != nil {
			return err
		}
		if _, err := s.Complete(ctx, guest, nil); err != nil {
			return err
		}
		if _, err := lifecycle.Power(ctx, s.Client, guest, nil, lifecycle.PowerRunning, lifecycle.PowerOptions{}); err != nil {
			return err
		}
		delete(spec.Settings, "mp0")
		spec.Template, spec.Source = pvetest.NewTemplate, "new"
		reinstall := ctreinstall.New(s.Client, ctreinstall.ReinstallSpec{Guest: guest, Keep: []string{"mp0"}, Power: lifecycle.PowerOptions{ForceStop: true}, New: spec})
		if err := reinstall.Stage(ctx); err != nil {
			return err
		}
		if err = reinstall.Exchange(ctx); err != nil {
			return err
		}
		done := reinstall.Created()
		_, err = lifecycle.Destroy(ctx, s.Client, done.Guest, lifecycle.DestroyOptions{ForceStop: true})
		return err
	}
}

// exerciseContainerClone reads an unmanaged container and clones it.
func exerciseContainerClone(ctx context.Context, s *subject) error {
	source := s.scope["template"][0]
	vmid, err := strconv.Atoi(source)
	if err != nil {
		return err
	}
	if _, err := s.Containers.Config(ctx, "pve1", vmid); err != nil {
		return err
	}
	_, err = lifecycle.CreateClone(ctx, s.Client, lifecycle.CloneSpec{
		Kind: guestconfig.KindContainer, TemplateNode: "pve1", Template: vmid, Name: "db", UID: records.NewUID(), VMID: s.vmid, Storage: "local-lvm", Pool: "terraform",
	})
	return err
}

// exerciseSeed uploads a seed, attaches it to a VM, ejects it and deletes it.
func exerciseSeed(ctx context.Context, s *subject) error {
	content := []byte("seed")
	volume, err := s.Storage.Store(ctx, proxmox.Upload{
		Node: "pve1", Storage: "seeds", Content: "iso", Name: fmt.Sprintf("%d.iso", s.vmid), Size: int64(len(content)),
		SHA256: fmt.Sprintf("%x", sha256.Sum256(content)), Open: func() io.Reader { return bytes.NewReader(content) },
	})
	if err != nil {
		return err
	}
	if err := exerciseSettings(map[string]string{"ide2": volume.VolID + ",media=cdrom"})(ctx, s); err != nil {
		return err
	}
	users, err := s.Storage.VolumeUsers(ctx, proxmox.VolumeSearch{VolID: volume.VolID, Node: "pve1"})
	if err != nil {
		return err
	}
	for _, user := range users {
		if err := lifecycle.Eject(ctx, s.Client, user, volume.VolID); err != nil {
			return err
		}
	}
	return s.Storage.Delete(ctx, "pve1", volume.VolID)
}

// exerciseImage creates and deletes a proxmox_image.
func exerciseImage(from proxmox.Source) func(context.Context, *subject) error {
	return func(ctx context.Context, s *subject) error {
		file := proxmox.File{Node: "pve1", Storage: "shared-nfs", Content: "iso", Name: fmt.Sprintf("%d.iso", s.vmid)}
		capability := "image.url"
		if _, isPull := from.(proxmox.OCIImage); isPull {
			capability, file.Content, file.Name = "image.oci", "vztmpl", fmt.Sprintf("%d.tar", s.vmid)
		}
		if _, err := s.Storage.Transfer(ctx, file, from, nil); err != nil {
			return privileges.IdentifyMissing(ctx, s.Client, err, capability, privileges.Scope{"storage": {file.Storage}, "node": {file.Node}})
		}
		made, _, err := s.Storage.Volume(ctx, file.Node, file.VolID())
		if err != nil {
			return err
		}
		return s.Storage.DeleteFile(ctx, file.Node, made)
	}
}

func exerciseReplication(ctx context.Context, s *subject) error {
	if _, err := s.createVM(ctx, byhand.Params{"scsi0": "local-zfs:1"}); err != nil {
		return err
	}
	id := fmt.Sprintf("%d-0", s.vmid)
	job := byhand.Params{"id": id, "type": "local", "target": "pve2"}
	if err := s.bench.admin.Call(ctx, http.MethodPost, "/cluster/replication", job, nil); err != nil {
		return err
	}
	found, listed, err := s.Replication.Job(ctx, id)
	if err != nil {
		return err
	}
	if !listed {
		return hidden("its job", "VM.Audit")
	}
	_, err = s.Replication.Now(ctx, found.Source)
	return err
}

func exerciseNodeStatus(ctx context.Context, s *subject) error {
	_, err := s.Nodes.Time(ctx, "pve1")
	return err
}

func exerciseStorageStatus(ctx context.Context, s *subject) error {
	if _, err := s.Storage.Status(ctx, "pve1", "shared-nfs"); err != nil {
		return err
	}
	_, err := s.Storage.Content(ctx, "pve1", "shared-nfs", "images")
	return err
}

func exerciseList(ctx context.Context, s *subject) error {
	guests, err := s.Cluster.Resources(ctx, "vm")
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(guests, func(g proxmox.Resource) bool { return g.VMID == s.bench.agentVMID }) {
		return hidden("the VM", "VM.Audit")
	}
	return nil
}
