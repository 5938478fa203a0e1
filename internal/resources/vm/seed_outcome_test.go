package vm_test

import (
	"fmt"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
)

func TestPlanOfASeedWithInterfaces(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	dhcp := block{"ipv4": block{"method": "dhcp"}}
	nic := block{"bridge": "vmbr0"}
	base := seeded(block{"interfaces": block{"net1": dhcp}}, block{"network": block{"net0": nic, "net1": nic}})
	mustRun(t, d.Resource, base)
	kept := block{"seed.volume_id": d.image(t)}
	rebuilt := block{"seed.volume_id": protocol.Unknown, "seed.sha256": protocol.Unknown}
	added := base.With(t, "network.net2", nic)
	d.wantOutcomes(t, planOutcomes{
		"device outside the seed": {config: added, verb: protocol.Update, after: kept},
		"device in the seed":      {config: added.With(t, "seed.interfaces.net2", dhcp), verb: protocol.Update, after: rebuilt},
		"unknown devices":         {config: base.With(t, "network", protocol.Unknown), verb: protocol.Update, after: rebuilt},
		"unknown device":          {config: base.With(t, "network.net1", protocol.Unknown), verb: protocol.Update, after: rebuilt},
		"unknown name":            {config: base.With(t, "name", protocol.Unknown), verb: protocol.Update, after: rebuilt},
		"ignored seed of a renamed VM": {
			config: base.With(t, "name", "other"), ignore: []string{"seed"},
			verb: protocol.Update, after: kept,
		},
	})
}

func TestPlanOfASeedWithoutInterfaces(t *testing.T) {
	t.Parallel()
	const hashed = "Windows cannot use the password of a seed"
	d := newDevice(t, "9.2")
	base := seeded(block{"instance_id": "one", "password_wo": windowsPassword, "password_wo_version": 1}, block{"os_type": "win11"})
	mustRun(t, d.Resource, base)
	kept := block{"seed.volume_id": d.image(t), "seed.instance_id": "one"}
	d.wantOutcomes(t, planOutcomes{
		"unknown devices": {config: base.With(t, "network", protocol.Unknown), verb: protocol.Update, after: kept, omits: hashed},
		"other password":  {config: base.With(t, "seed.password_wo_version", 2), verb: protocol.Update, says: hashed},
		"ignored seed of a renamed VM": {
			config: base.With(t, "name", "other"), ignore: []string{"seed"},
			verb: protocol.Update, after: kept,
		},
		"ignored seed": {config: base.With(t, "seed.instance_id", "two"), ignore: []string{"seed"}, verb: protocol.NoOp},
	})
}

func TestPlanOfASeedThatHidesTheTemplatesLogin(t *testing.T) {
	t.Parallel()
	const lost = "A VM does not get the login of its template"
	d := newDevice(t, "9.2")
	base := seeded(block{"user_data": "#cloud-config\npackages: [nginx]\n"}, nil)
	d.wantOutcomes(t, planOutcomes{
		"template without a login": {config: base, verb: protocol.Create, omits: lost},
	})
	protocol.Must(t, d.lab.Hand.Configure(t.Context(), 9000, byhand.Params{"sshkeys": strings.NewReplacer(" ", "%20", "@", "%40").Replace(publicKey)}))
	d.wantOutcomes(t, planOutcomes{
		"new VM":       {config: base, verb: protocol.Create, says: "gets neither an SSH key nor a password"},
		"refused":      {config: base.With(t, "seed.storage", "local-lvm"), verb: protocol.Refused, says: "iso", omits: lost},
		"own login":    {config: base.With(t, "seed.ssh_keys", []any{publicKey}), verb: protocol.Create, omits: lost},
		"unknown seed": {config: base.With(t, "seed", protocol.Unknown), verb: protocol.Create, omits: lost},
		"Windows":      {config: base.With(t, "os_type", "win11"), verb: protocol.Create, omits: lost},
	})
	mustRun(t, d.Resource, config(nil))
	d.wantOutcomes(t, planOutcomes{
		"existing VM": {config: base, verb: protocol.Update, says: "keeps only the login that an earlier boot has set up"},
		"no template": {config: base.With(t, "template", nil), verb: protocol.Update, omits: lost},
	})
}

// A VM that has got its data from the cloud-init drive needs no seed with replace_on_change. Every other VM does.
func TestPlanOfAFirstSeedWithReplaceOnChange(t *testing.T) {
	t.Parallel()
	once := block{"storage": "seeds", "user_data": script, "replace_on_change": true}
	built := block{"seed.volume_id": protocol.Unknown}
	d := newDevice(t, "9.2")
	running := config(block{"power": "running"})
	d.createUntilStart(t, running)
	d.wantOutcomes(t, planOutcomes{
		"unfinished": {config: running.With(t, "seed", once), verb: protocol.Update, after: built},
	})
	mustRun(t, d.Resource, config(nil))
	withSeed := config(block{"seed": once})
	d.wantOutcomes(t, planOutcomes{
		"with a cloud-init drive": {config: withSeed, verb: protocol.Update, after: block{"seed.volume_id": nil}},
	})
	d.byHand(t, byhand.Params{"delete": "ide2"})
	d.wantOutcomes(t, planOutcomes{
		"without a cloud-init drive": {config: withSeed, verb: protocol.Update, after: built},
	})
	mustRun(t, d.Resource, withSeed)
	d.byHand(t, byhand.Params{"sata0": "local-lvm:cloudinit"})
	d.wantOutcomes(t, planOutcomes{
		"unrelated unknown value": {
			config: withSeed.With(t, "description", protocol.Unknown),
			verb:   protocol.Update, after: block{"seed.volume_id": d.State.Get(t, "seed.volume_id")},
		},
	})
}

// uploadedSeedISO creates a proxmox_seed_iso, and returns its volume ID.
func (d *device) uploadedSeedISO(t *testing.T, contents block) string {
	t.Helper()
	seed := d.lab.Manage(t, "proxmox_seed_iso")
	mustRun(t, seed, merged(block{"storage": "shared-nfs", "node": "pve1"}, contents))
	return fmt.Sprint(seed.State["volume_id"])
}

func TestPlanOfASharedSeedBesideCloudInit(t *testing.T) {
	t.Parallel()
	const either = "gets either cloud_init, through the drive in ide2, or the seed in cdrom"
	d := newDevice(t, "9.2")
	seed := d.uploadedSeedISO(t, block{"user_data": script})
	both := config(block{"cloud_init": block{}, "cdrom": block{"ide0": block{"volume_id": seed}}})
	mustRun(t, d.Resource, both.With(t, "cdrom", nil))
	d.wantOutcomes(t, planOutcomes{
		"the seed is added": {config: both, verb: protocol.Update, says: either},
	})
	mustRun(t, d.Resource, both)
	d.wantOutcomes(t, planOutcomes{
		"another edit": {config: both.With(t, "description", "later"), verb: protocol.Update, omits: either},
	})
	mustRun(t, d.Resource, both.With(t, "cloud_init", nil))
	d.wantOutcomes(t, planOutcomes{
		"cloud_init is added": {config: both, verb: protocol.Update, says: either},
	})
	d.makeEndpointUnknown(t)
	d.wantOutcomes(t, planOutcomes{
		"no cluster": {config: both, noRefresh: true, verb: protocol.Update},
	})
}

func TestPlanOfAnImageThatCloudInitMayRead(t *testing.T) {
	t.Parallel()
	const newInstance = "new SSH host keys"
	d := newDevice(t, "9.2")
	seed := d.uploadedSeedISO(t, block{"user_data": script})
	kickstart := d.uploadedSeedISO(t, block{"label": "OEMDRV", "files": block{"ks.cfg": "text"}})
	base := config(block{"drop_inherited": []any{"ide2"}})
	mustRun(t, d.Resource, base)
	d.wantOutcomes(t, planOutcomes{
		"seed":        {config: base.With(t, "cdrom.ide0.volume_id", seed), verb: protocol.Update, says: newInstance},
		"other label": {config: base.With(t, "cdrom.ide0.volume_id", kickstart), verb: protocol.Update, omits: newInstance},
	})

	mustRun(t, d.Resource, base.With(t, "cdrom.ide0.volume_id", seed))
	other := d.uploadedSeedISO(t, block{"user_data": script + "true\n"})
	d.wantOutcomes(t, planOutcomes{
		"another seed":               {config: base.With(t, "cdrom.ide0.volume_id", other), verb: protocol.Update, says: newInstance},
		"same seed in another drive": {config: base.With(t, "cdrom.ide1.volume_id", seed), verb: protocol.Update, omits: newInstance},
	})
}

func TestPlanOfACloneThatInheritsAKickstartImage(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	kickstart := d.uploadedSeedISO(t, block{"label": "OEMDRV", "files": block{"ks.cfg": "text"}})
	d.template(t, 9500, byhand.Params{"scsi0": "local-lvm:1", "ide0": kickstart + ",media=cdrom"})
	d.runAsPredicted(t, protocol.Step{Config: seeded(nil, block{"template": 9500})})
	if drive := d.real(t)["ide0"]; volumeIn(drive) != kickstart {
		t.Errorf("ide0 is %s, want %s", drive, kickstart)
	}
}

func TestPlanOfAnUnknownCloudInitSlot(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.runAsPredicted(t, protocol.Step{Config: config(block{"cloud_init": block{"drive_slot": "sata1"}}), Unknown: []string{"cloud_init.drive_slot"}})
	d.wantCloudInitDrive(t, "sata1", "shared-nfs")
}

func TestPlanOfACloudInitDriveForAnUnknownArchitecture(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.lab.LoginAsRoot(t)
	arm := fresh(block{"architecture": "aarch64", "storage": "local-lvm", "cloud_init": block{}})
	d.runAsPredicted(t, protocol.Step{Config: arm, Unknown: []string{"architecture"}})
	d.has(t, map[string]string{"ide2": ""})
}

func TestPlanOfAPasswordThatWasHashedForLinux(t *testing.T) {
	t.Parallel()
	const hashed = "Windows cannot use the stored cloud-init password"
	d := newDevice(t, "9.2")
	linux := withPassword("l26", 1, "running")
	windows := withPassword("win11", 1, "running")
	d.createUntilStart(t, linux)
	d.wantOutcomes(t, planOutcomes{
		"unfinished": {config: windows, verb: protocol.Update, omits: hashed},
	})
	mustRun(t, d.Resource, linux)
	d.wantOutcomes(t, planOutcomes{
		"becomes Windows": {config: windows, verb: protocol.Update, says: hashed},
		"replacement":     {config: windows.With(t, "vmid", 20001).With(t, "replace", "auto"), verb: protocol.Replace, omits: hashed},
	})
	mustRun(t, d.Resource, windows)
	d.wantOutcomes(t, planOutcomes{
		"later edit": {config: windows.With(t, "description", "later"), verb: protocol.Update, omits: hashed},
	})
}

func TestPlanOfAnImportedPassword(t *testing.T) {
	t.Parallel()
	const kept = "The cloud-init password of an imported VM is not written"
	d := newDevice(t, "9.2")
	base := withPassword("l26", 1, "stopped")
	mustRun(t, d.Resource, base)
	d.stateFromImport(t, "proxmox_vm", "20000")
	d.wantOutcomes(t, planOutcomes{
		"update":      {config: base, verb: protocol.Update, says: kept},
		"replacement": {config: base.With(t, "vmid", 20001).With(t, "replace", "auto"), verb: protocol.Replace, omits: kept},
	})
}

func TestPlanOfAReportedStorage(t *testing.T) {
	t.Parallel()
	d := reportingInherited(t)
	other := config(block{"name": "other", "vmid": 20001})
	d.besideInLab(t, "proxmox_vm").wantOutcomes(t, planOutcomes{
		"inherited":  {config: other, verb: protocol.Create, after: block{"storage": protocol.Unknown}},
		"configured": {config: other.With(t, "storage", "local-lvm"), verb: protocol.Create, after: block{"storage": "local-lvm"}},
	})
	diskless := fresh(block{"name": "diskless", "vmid": 20002})
	d.besideInLab(t, "proxmox_vm").run(t, protocol.Step{Config: diskless})
}

func TestPlanOfACloneThatInheritsASeed(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		cloudInit any
		keepsSeed bool
	}{
		"without data of its own": {nil, true},
		"with cloud_init":         {block{}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			seed := d.uploadedSeedISO(t, block{"user_data": script})
			d.template(t, 9500, byhand.Params{"scsi0": "local-lvm:1", "ide0": seed + ",media=cdrom"})
			d.runAsPredicted(t, protocol.Step{Config: config(block{"template": 9500, "cloud_init": test.cloudInit})})
			if drive := d.real(t)["ide0"]; (volumeIn(drive) == seed) != test.keepsSeed {
				t.Errorf("ide0 is %s, want the template's seed: %v", drive, test.keepsSeed)
			}
		})
	}
}

func TestPlanOfACloudInitDriveThatStays(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.lab.LoginAsRoot(t)
	seed := d.uploadedSeedISO(t, block{"user_data": script})
	both := config(block{"cloud_init": block{}, "cdrom": block{"ide0": block{"volume_id": seed}}, "architecture": protocol.Unknown})
	d.wantOutcomes(t, planOutcomes{
		"inherited slot": {config: both, verb: protocol.Create, says: "through the drive in ide2"},
		"configured slot": {
			config: fresh(both).With(t, "cloud_init", block{"drive_slot": "scsi5", "drive_storage": "local-lvm"}),
			verb:   protocol.Create, says: "through the drive in scsi5",
		},
	})
}

func TestPlanOfASeedThroughItsLife(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	d := newDevice(t, "9.2")
	inOtherSlot := seeded(block{"slot": "sata1"}, nil)
	for _, step := range []protocol.Step{
		{Config: seeded(nil, nil)},
		{Config: seeded(block{"user_data": script + "true\n"}, nil), Unknown: []string{"seed.user_data"}},
		{Config: inOtherSlot, Unknown: []string{"seed.slot"}},
		{Config: config(block{"cloud_init": block{}})},
		{Config: config(block{"cloud_init": block{"drive_storage": "local-lvm"}}), Unknown: []string{"cloud_init.drive_storage"}},
		{Config: seeded(nil, nil), Unknown: []string{"seed"}},
	} {
		d.runAsPredicted(t, step)
	}
}

func TestPlanOfASeedThatReplacesItsVMOnAChange(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	base := seeded(block{"replace_on_change": true}, nil)
	mustRun(t, d.Resource, base)
	d.wantOutcomes(t, planOutcomes{
		"other user data":   {config: base.With(t, "seed.user_data", script+"true"), verb: protocol.Replace},
		"unknown user data": {config: base.With(t, "seed.user_data", protocol.Unknown), verb: protocol.Update, says: "user_data"},
		"other host name":   {config: base.With(t, "name", "renamed"), verb: protocol.Update},
	})
}
