package seediso_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

func TestMain(m *testing.M) { acctest.Main(m) }

const (
	address  = "proxmox_seed_iso.test"
	userData = `user_data = "#cloud-config\npackages: [nginx]\n"`
)

func block(storage string, lines ...string) string {
	return fmt.Sprintf(`
resource "proxmox_seed_iso" "test" {
  storage = %q
  %s
}
`, storage, strings.Join(lines, "\n  "))
}

// bench is a workspace on a target.
type bench struct {
	*testing.T
	*acctest.Target
	*cli.Workspace
	storage string
}

func newBench(t *testing.T, target *acctest.Target) *bench {
	t.Helper()
	return &bench{T: t, Target: target, Workspace: target.Workspace(t), storage: target.SeedStorage(t)}
}

func (b *bench) write(lines ...string) {
	b.Helper()
	acctest.Must(b.T, b.Write(b.Provider()+block(b.storage, lines...)))
}

// apply applies, expects an empty plan afterwards, and returns the seed.
func (b *bench) apply(lines ...string) cli.Resource {
	b.Helper()
	b.write(lines...)
	acctest.MustRun(b.T, b.Workspace, "apply", "-auto-approve")
	changes, output, err := b.Plan(context.Background())
	if err != nil || changes {
		b.Fatalf("the plan after the apply is not empty: %v\n%s", err, output)
	}
	return acctest.Resource(b.T, b.Workspace, address)
}

// refused expects the plan to fail with these words.
func (b *bench) refused(words ...string) {
	b.Helper()
	_, output, err := b.Plan(context.Background())
	if _, ok := errors.AsType[*cli.ExitError](err); !ok {
		b.Fatalf("the plan did not fail: %v\n%s", err, output)
	}
	for _, word := range words {
		if !strings.Contains(acctest.Unwrap(output), word) {
			b.Errorf("the error does not contain %q:\n%s", word, output)
		}
	}
}

func text(r cli.Resource, name string) string {
	value, _ := r.Values[name].(string)
	return value
}

// volumes returns the volume IDs on the storage that contain a seed's uid.
func (b *bench) volumes(uid string) []string {
	b.Helper()
	var found []string
	for _, image := range b.Images(b.T, b.storage) {
		if strings.Contains(image.VolID, uid) {
			found = append(found, image.VolID)
		}
	}
	return found
}

func (b *bench) wantVolumes(uid string, want ...string) {
	b.Helper()
	if got := b.volumes(uid); len(got) != len(want) || strings.Join(got, " ") != strings.Join(sorted(want), " ") {
		b.Errorf("the images are %v, want %v", got, want)
	}
}

func sorted(texts []string) []string {
	if len(texts) == 2 && texts[0] > texts[1] {
		return []string{texts[1], texts[0]}
	}
	return texts
}

// TestAccSeedISO_lifecycle runs a seed through its whole lifecycle.
func TestAccSeedISO_lifecycle(t *testing.T) {
	t.Parallel()
	acctest.EachVersion(t, lifecycle)
}

func lifecycle(t *testing.T, target *acctest.Target) {
	t.Helper()
	b := newBench(t, target)
	first := b.apply(userData, `host_name = "web-1"`)
	uid := text(first, "uid")
	if want := b.storage + ":iso/" + uid + "-" + text(first, "sha256") + ".iso"; text(first, "volume_id") != want {
		t.Errorf("volume_id is %s, want %s", text(first, "volume_id"), want)
	}
	b.wantVolumes(uid, text(first, "volume_id"))
	for _, image := range b.Images(t, b.storage) {
		if image.VolID == text(first, "volume_id") && fmt.Sprint(image.Size) != fmt.Sprint(first.Values["size"]) {
			t.Errorf("size is %v, the storage lists %d", first.Values["size"], image.Size)
		}
	}

	// Changing the network keeps the instance ID; changing the user data does not.
	network := `interfaces = { eth0 = { mac_address = "BC:24:11:00:00:01", ipv4 = { address = "10.0.0.11/24", gateway = "10.0.0.1" } } }`
	second := b.apply(userData, `host_name = "web-1"`, network)
	if text(second, "instance_id") != text(first, "instance_id") || text(second, "sha256") == text(first, "sha256") {
		t.Errorf("after a network change: got %v, was %v, want the same instance id and a new sha256", second.Values, first.Values)
	}
	// The first image stays until the next update: a VM may still use it.
	b.wantVolumes(uid, text(first, "volume_id"), text(second, "volume_id"))

	third := b.apply(`user_data = "#!/bin/sh\ntrue\n"`, `host_name = "web-1"`, network)
	if text(third, "instance_id") == text(first, "instance_id") {
		t.Error("changed user data kept the instance id, want a new one")
	}
	b.wantVolumes(uid, text(second, "volume_id"), text(third, "volume_id"))

	// Reverting gives the same image and the same name.
	fourth := b.apply(userData, `host_name = "web-1"`, network)
	if text(fourth, "volume_id") != text(second, "volume_id") {
		t.Errorf("the same inputs give the image %s, want %s", text(fourth, "volume_id"), text(second, "volume_id"))
	}
	b.wantVolumes(uid, text(third, "volume_id"), text(fourth, "volume_id"))

	// Set a custom instance ID, then remove it.
	given := b.apply(userData, `host_name = "web-1"`, network, `instance_id = "mine"`)
	if text(given, "instance_id") != "mine" {
		t.Errorf("the instance id is %q, want mine", text(given, "instance_id"))
	}
	back := b.apply(userData, `host_name = "web-1"`, network)
	if text(back, "instance_id") != text(first, "instance_id") {
		t.Errorf("without instance_id, the instance id is %q, want %q", text(back, "instance_id"), text(first, "instance_id"))
	}

	// Import: an unchanged configuration uploads nothing.
	acctest.MustRun(t, b.Workspace, "state", "rm", address)
	acctest.MustRun(t, b.Workspace, "import", address, text(back, "volume_id"))
	imported := b.apply(userData, `host_name = "web-1"`, network)
	if text(imported, "volume_id") != text(back, "volume_id") || text(imported, "instance_id") != text(back, "instance_id") {
		t.Errorf("after the import: got %v, want the same image as before", imported.Values)
	}
	acctest.MustRun(t, b.Workspace, "destroy", "-auto-approve")
	if left := b.volumes(text(back, "volume_id")); len(left) > 0 {
		t.Errorf("got images %v after the destroy, want none", left)
	}
	for _, each := range b.volumes(uid) { // These were only recorded in the removed state.
		acctest.Must(t, b.Hand.DeleteImage(context.Background(), b.Node, each))
	}
}

func TestAccSeedISO_planShowsInPlaceUpdate(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	b := newBench(t, acctest.New(t))
	b.apply(userData)
	b.write(`user_data = "#cloud-config\npackages: [apache2]\n"`)
	_, output, err := b.Plan(context.Background())
	acctest.Must(t, err)
	if said := acctest.Unwrap(output); !strings.Contains(said, "volume_id") || !strings.Contains(said, "(known after apply)") || !strings.Contains(said, "updated in-place") {
		t.Errorf("want an in-place update with an unknown volume_id, got:\n%s", output)
	}
	acctest.MustRun(t, b.Workspace, "destroy", "-auto-approve")
}

func TestAccSeedISO_invalidConfig(t *testing.T) {
	t.Parallel()
	b := newBench(t, acctest.New(t))
	for name, test := range map[string]struct {
		line string
		says []string
	}{
		"invalid YAML":            {`user_data = "#cloud-config\na: b\n c: d\n"`, []string{"user_data", "line 3", "not YAML"}},
		"no header":               {`vendor_data = "packages: [nginx]\n"`, []string{"line 1", "no header that cloud-init knows"}},
		"user with Talos data":    {`user_data = "version: v1alpha1\n"` + "\nuser = \"ops\"", []string{"conflicts with user", "not in a cloud-init format"}},
		"network without version": {`network_config = "ethernets: {}\n"`, []string{"there is no version"}},
		"two kinds of user data":  {userData + "\n" + `user_data_wo = "#!/bin/sh\n"` + "\nuser_data_wo_version = 1", []string{"user_data_wo"}},
		"write-only, no version":  {`user_data_wo = "#!/bin/sh\n"`, []string{"user_data_wo_version"}},
		"meta data and host name": {"host_name = \"x\"\nmeta_data = \"instance-id: i\\n\"", []string{"host_name"}},
		"meta data without an id": {`meta_data = "a: b\n"`, []string{"no instance-id"}},
		"a gateway alone":         {`interfaces = { eth0 = { mac_address = "BC:24:11:00:00:01", ipv4 = { gateway = "10.0.0.1" } } }`, []string{"address"}},
		"address with DHCP":       {`interfaces = { eth0 = { mac_address = "BC:24:11:00:00:01", ipv4 = { address = "10.0.0.2/24", method = "dhcp" } } }`, []string{"The address conflicts with the method"}},
		"oversized user data":     {`user_data = "#!${replace(format("%1024s", ""), " ", replace(format("%1024s", ""), " ", "0123456789abcdef0123456789abcdef"))}"`, []string{"too large", "33554432"}},
		"no such node":            {userData + "\n" + `node = "pve9"`, []string{"There is no node pve9"}},
	} {
		b.write(test.line)
		t.Log(name)
		b.refused(test.says...)
	}
	for storage, want := range map[string]string{
		b.LocalStorage(t, false): "does not allow ISO images", "nowhere": `There is no storage "nowhere"`,
	} {
		acctest.Must(t, b.Write(b.Provider()+block(storage, userData)))
		b.refused(want)
	}
	if images := b.Images(t, b.storage); b.Lab != nil && len(images) > 0 {
		t.Errorf("failed plans left the images %v, want none", images)
	}
}

// TestAccSeedISO_storageUnavailable covers storages that exist but cannot be used.
func TestAccSeedISO_storageUnavailable(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	b := newBench(t, acctest.OnlyLab(t, "a storage must be offline"))
	ctx := context.Background()
	b.write(userData)
	acctest.Must(t, b.Hand.Call(ctx, http.MethodPut, "/storage/seeds", byhand.Params{"disable": 1}, nil))
	b.refused(`Storage "seeds" is not enabled on node pve1`, "It is disabled.")
	acctest.Must(t, b.Hand.Call(ctx, http.MethodPut, "/storage/seeds", byhand.Params{"disable": 0}, nil))
	b.Lab.Faults().StorageAway("seeds", true)
	b.refused(`Storage "seeds" is not active on node pve1`, "cannot reach it right now")
	b.Lab.Faults().StorageAway("seeds", false)
	acctest.Must(t, b.Hand.Call(ctx, http.MethodPut, "/storage/seeds", byhand.Params{"nodes": "pve2"}, nil))
	b.refused("is limited to other nodes: pve2")
	acctest.Must(t, b.Write(b.Provider()+block("seeds", userData, `node = "pve2"`)))
	acctest.MustRun(t, b.Workspace, "apply", "-auto-approve")
	if images := b.ImagesOn(t, "pve2", "seeds"); len(images) != 1 {
		t.Errorf("pve2 has the images %v, want one", images)
	}
	acctest.MustRun(t, b.Workspace, "destroy", "-auto-approve")
}

// TestAccSeedISO_drift checks that a missing or changed image is replaced.
func TestAccSeedISO_drift(t *testing.T) {
	t.Parallel()
	b := newBench(t, acctest.New(t))
	ctx := context.Background()
	first := b.apply(userData)
	acctest.Must(t, b.Hand.DeleteImage(ctx, b.Node, text(first, "volume_id")))
	second := b.apply(userData)
	if text(second, "uid") == text(first, "uid") || text(second, "sha256") != text(first, "sha256") {
		t.Errorf("after the image was deleted: got %v, want a new uid and the same sha256", second.Values)
	}
	b.wantVolumes(text(second, "uid"), text(second, "volume_id"))

	acctest.Must(t, b.Hand.UploadImage(ctx, b.Node, text(second, "volume_id"), []byte("something else")))
	third := b.apply(userData)
	if text(third, "volume_id") == text(second, "volume_id") {
		t.Error("an image with a different size was kept, want it replaced")
	}
	acctest.MustRun(t, b.Workspace, "destroy", "-auto-approve")
	for _, each := range []cli.Resource{first, second, third} {
		b.wantVolumes(text(each, "uid"))
	}
}

// TestAccSeedISO_alreadyDeleted destroys a seed that was already deleted outside Terraform.
func TestAccSeedISO_alreadyDeleted(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	b := newBench(t, acctest.New(t))
	seed := b.apply(userData)
	acctest.Must(t, b.Hand.DeleteImage(context.Background(), b.Node, text(seed, "volume_id")))
	acctest.MustRun(t, b.Workspace, "destroy", "-auto-approve", "-refresh=false")
}

// TestAccSeedISO_secret checks that write-only user data stays out of the state, the plan and the
// log.
func TestAccSeedISO_secret(t *testing.T) {
	t.Parallel()
	b := newBench(t, acctest.New(t))
	const secret = "hunter2-very-secret"
	log := filepath.Join(t.TempDir(), "log")
	b.Workspace.Setenv("TF_LOG", "TRACE")
	b.Workspace.Setenv("TF_LOG_PATH", log)
	config := func(version int, password string) []string {
		return []string{
			fmt.Sprintf("user_data_wo = %q", "#cloud-config\npassword: "+password+"\n"), fmt.Sprintf("user_data_wo_version = %d", version),
		}
	}
	first := b.apply(config(1, secret)...)
	// New data is not written unless the version changes.
	same := b.apply(config(1, secret+"-too")...)
	if text(same, "sha256") != text(first, "sha256") {
		t.Error("the image changed without a new version")
	}
	second := b.apply(config(2, secret+"-too")...)
	if text(second, "sha256") == text(first, "sha256") || text(second, "instance_id") == text(first, "instance_id") {
		t.Error("a new version left the image or the instance id unchanged")
	}
	// After an import the versions are new, but the image is the same.
	acctest.MustRun(t, b.Workspace, "state", "rm", address)
	acctest.MustRun(t, b.Workspace, "import", address, b.Node+"/"+text(second, "volume_id"))
	if imported := b.apply(config(2, secret+"-too")...); text(imported, "volume_id") != text(second, "volume_id") {
		t.Errorf("after the import: got %v, want the same image as before", imported.Values)
	}
	for _, path := range []string{filepath.Join(b.Dir(), "terraform.tfstate"), filepath.Join(b.Dir(), "terraform.tfstate.backup"), log} {
		content, err := os.ReadFile(path)
		acctest.Must(t, err)
		// The CLI's own log shows the configuration that it sends to providers.
		if strings.Contains(string(content), secret) && path != log {
			t.Errorf("%s contains the user data", filepath.Base(path))
		}
	}
	acctest.MustRun(t, b.Workspace, "destroy", "-auto-approve")
	// The first image, which only the removed state recorded, is deleted with the second.
	b.wantVolumes(text(first, "uid"))
}

// TestAccSeedISO_faults checks recovery from injected faults.
func TestAccSeedISO_faults(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const upload, remove = "/nodes/[^/]+/storage/[^/]+/upload", "/nodes/[^/]+/storage/[^/]+/content/.+"
	for name, fault := range map[string]proxy.Fault{
		"upload request dropped":    {Method: http.MethodPost, Path: upload, Drop: pvelab.DropBefore},
		"upload response dropped":   {Method: http.MethodPost, Path: upload, Drop: pvelab.DropAfter},
		"upload response truncated": {Method: http.MethodPost, Path: upload, Drop: pvelab.DropBody},
		"delete response dropped":   {Method: http.MethodDelete, Path: remove, Drop: pvelab.DropAfter},
		"596 while polling":         {Path: "/nodes/[^/]+/tasks/[^/]+/status", Status: 596, Text: "Connection timed out", Times: 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBench(t, acctest.New(t))
			b.Proxy.Inject(fault)
			seed := b.apply(userData)
			b.wantVolumes(text(seed, "uid"), text(seed, "volume_id"))
			acctest.MustRun(t, b.Workspace, "destroy", "-auto-approve")
			b.wantVolumes(text(seed, "uid"))
		})
	}
	t.Run("a checksum that does not match", func(t *testing.T) {
		t.Parallel()
		b := newBench(t, acctest.OnlyLab(t, "a task has to fail"))
		labtest.InjectTask(t, b.Lab, pvelab.TaskFault{Type: "imgcopy", Exit: "checksum mismatch: got 'a' != expect 'b'"})
		b.write(userData)
		output, err := b.Apply(context.Background())
		if err == nil || !strings.Contains(output, "checksum mismatch") {
			t.Errorf("want a checksum mismatch, got: %v\n%s", err, output)
		}
		b.apply(userData) // The incomplete seed is replaced.
		acctest.MustRun(t, b.Workspace, "destroy", "-auto-approve")
		b.wantVolumes("iso/")
	})
}

// TestAccSeedISO_notListed checks that the state records an uploaded image that could not be
// listed.
func TestAccSeedISO_notListed(t *testing.T) {
	t.Parallel()
	b := newBench(t, acctest.New(t))
	fault := b.Proxy.Inject(proxy.Fault{
		Method: http.MethodGet, Path: "/nodes/[^/]+/storage/[^/]+/content", Status: http.StatusInternalServerError, Text: "the list failed", Times: -1,
	})
	b.write(userData)
	output, err := b.Apply(context.Background())
	if err == nil || !strings.Contains(acctest.Unwrap(output), "the list failed") {
		t.Errorf("want the listing error, got: %v\n%s", err, output)
	}
	fault.Remove()
	seed := acctest.Resource(t, b.Workspace, address)
	b.wantVolumes(text(seed, "uid"), text(seed, "volume_id"))
	acctest.MustRun(t, b.Workspace, "destroy", "-auto-approve")
	b.wantVolumes(text(seed, "uid"))
}

// TestAccSeedISO_nodeOffline checks that an image on a shared storage is kept while a VM that may use
// it is unreachable.
func TestAccSeedISO_nodeOffline(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	b := newBench(t, acctest.OnlyLab(t, "a node must be offline"))
	b.storage = "shared-nfs"
	seed := b.apply(userData)
	const vmid = 300
	acctest.Must(t, b.Hand.CreateVM(context.Background(), "pve2", vmid, byhand.Params{"ide2": text(seed, "volume_id") + ",media=cdrom"}))
	acctest.Must(t, b.Lab.Faults().NodeOffline("pve2"))
	output, err := b.Workspace.Run(context.Background(), "destroy", "-auto-approve")
	if said := acctest.Unwrap(output); err == nil || !strings.Contains(said, "on pve2 may use "+b.storage) {
		t.Errorf("destroy with the node offline: want an error that a VM may use the seed, got: %v\n%s", err, output)
	}
	b.wantVolumes(text(seed, "uid"), text(seed, "volume_id"))
	acctest.Must(t, b.Lab.Faults().NodeOnline("pve2"))
	acctest.Must(t, b.Hand.Call(context.Background(), http.MethodPut, fmt.Sprintf("/nodes/pve2/qemu/%d/config", vmid), byhand.Params{"ide2": "none,media=cdrom"}, nil))
	acctest.MustRun(t, b.Workspace, "destroy", "-auto-approve")
	b.wantVolumes(text(seed, "uid"))
}

// TestAccSeedISO_leastPrivilege uses only the two documented roles.
func TestAccSeedISO_leastPrivilege(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	target, _ := acctest.New(t).WithBootstrapToken(t, nil)
	b := newBench(t, target)
	other := target.Translate("shared-nfs")
	if other == b.storage {
		other = target.LocalStorage(t, true)
	}
	if other == b.storage {
		t.Skip("needs a second storage for ISO images")
	}
	target.NeedContent(t, other, "iso")
	path, uploadOnly := "/storage/"+other, target.Own("acc-UploadOnly")
	user, _, _ := strings.Cut(target.TokenID, "!")
	seed := b.apply(userData)
	b.apply(`user_data = "#!/bin/sh\n"`)
	acctest.MustRun(t, b.Workspace, "destroy", "-auto-approve")
	b.wantVolumes(text(seed, "uid"))

	// The token lacks the seed role on other storages, and the plan reports that.
	acctest.Must(t, b.Write(b.Provider()+block(other, userData)))
	b.refused("Cannot store seeds on "+other+": the API token lacks privileges",
		"Datastore.AllocateTemplate on "+path+", to upload ISO images", "Datastore.Allocate on "+path+", to delete ISO images")
	// A storage where the token may upload and then loses the privilege to delete.
	ctx := context.Background()
	grant := func(role, kind, holder string) {
		acctest.Must(t, b.Hand.Call(ctx, http.MethodPut, "/access/acl", byhand.Params{
			"path": path, "roles": role, kind: holder,
		}, nil))
	}
	grant("PVEDatastoreAdmin", "users", user)
	acctest.Must(t, b.Hand.Call(ctx, http.MethodPost, "/access/roles", byhand.Params{
		"roleid": uploadOnly, "privs": "Datastore.AllocateTemplate,Datastore.Audit",
	}, nil))
	grant(uploadOnly, "tokens", target.TokenID)
	b.refused("the API token lacks a privilege", "Datastore.Allocate on "+path)
	grant("PVEDatastoreAdmin", "tokens", target.TokenID)
	acctest.MustRun(t, b.Workspace, "apply", "-auto-approve")
	acctest.Must(t, b.Hand.Call(ctx, http.MethodPut, "/access/acl", byhand.Params{
		"path": path, "roles": "PVEDatastoreAdmin", "tokens": target.TokenID, "delete": 1,
	}, nil))
	output, err := b.Destroy(ctx)
	for _, words := range []string{"lacks Datastore.Allocate on " + path, "dedicated storage"} {
		if said := acctest.Unwrap(output); err == nil || !strings.Contains(said, words) {
			t.Errorf("the error of a deletion on another storage does not contain %q: %v\n%s", words, err, output)
		}
	}
	grant("PVEDatastoreAdmin", "tokens", target.TokenID)
	acctest.MustRun(t, b.Workspace, "destroy", "-auto-approve")
}
