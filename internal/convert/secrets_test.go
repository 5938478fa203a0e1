package convert_test

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/convert"
)

func TestSignaturesAndKeysAreNotPrinted(t *testing.T) {
	t.Parallel()
	download := func(name, url string) string {
		return strings.Replace(block("@download_file", name, `content_type = "iso"; datastore_id = "local"; node_name = "a"; url = "URL"`), "URL", url, 1)
	}
	got := run(t, tree{
		"main.tf": requiring("bpg/proxmox") +
			download("a", "https://example.com/visible.iso?X-Amz-Date=1&X-Amz-Signature=hunter1") +
			download("b", `${var.mirror}/a.iso?se=${var.until}&sig=hunter2`) +
			download("c", "https://hunter3@example.com/a.iso") +
			download("d", "https://ann:hunter4/hunter5@example.com/a.iso") +
			block("@container", "a", `environment_variables = {; API_KEY = "hunter6"; DATABASE = "hunter7"; }`) +
			block("@container", "b", `environment_variables = { DSN = "hunter8" }`) +
			block("@vm", "a", `name = "a"; provisioner "local-exec" {; command = "x ${self.vm_id} --api-key=hunter9"; `+
				`environment = { ID = self.vm_id, STRIPE_KEY = "hunter10", db_pass = "hunter11" }; }`),
	}, options(""))
	expect(t, got.diff+got.report, "!hunter", "https://example.com/visible.iso?(sensitive)")
	expect(t, got.files["main.tf"], "Signature=hunter1", "hunter7")
}

func TestDeepNestingIsAnError(t *testing.T) {
	t.Parallel()
	deep := "a = " + strings.Repeat("(", 200_000) + "1" + strings.Repeat(")", 200_000)
	_, err := convert.Convert(tree{"main.tf": "locals {\n" + deep + "\n}\n"}.write(t), options(""))
	if err == nil || !strings.Contains(err.Error(), "main.tf:2: more than 200 levels") {
		t.Errorf("got %v, want an error that names the line", err)
	}
}

func TestTicketBecomesThePassword(t *testing.T) {
	t.Parallel()
	for arguments, want := range map[string][]string{
		`auth_ticket = "PVE:root@pam:6789ABCD::c2ln"`: {`username = "root@pam"`, `password = "PVE:root@pam:6789ABCD::c2ln"`},
		"auth_ticket = var.t":                         {`try(split(":", var.t)[1], null)`, "password = var.t"},
		"password = var.p\nauth_ticket = var.t":       {`coalesce(var.t == "" ? null : var.t, var.p == "" ? null : var.p)`},
	} {
		text := "variable \"t\" {}\nvariable \"p\" {}\nprovider \"proxmox\" {\ncsrf_prevention_token = \"x\"\n" + arguments + "\n}\n"
		got := run(t, tree{"main.tf": requiring("bpg/proxmox") + text + block("@pool", "a", `pool_id = "a"`)}, options(""))
		expect(t, got.files["main.tf"], append(want, "!csrf")...)
		expect(t, got.report+got.diff, "!to do", "!c2ln")
	}
}

func TestTokenTakesPrecedenceOverThePassword(t *testing.T) {
	t.Parallel()
	const login = "\nusername = \"root@pam\"\npassword = \"hunter2\"\napi_headers = { X-Access = \"letmein\" }\n}\n"
	for token, want := range map[string][]string{
		`"a@pve!b=c"`: {"!username", "!password"},
		`""`:          {`username = "root@pam"`, `password = "hunter2"`, "!token"},
		"var.t":       {`username = var.t == null || var.t == "" ? "root@pam" : null`, `password = var.t == null || var.t == "" ? "hunter2" : null`},
	} {
		text := "variable \"t\" { default = null }\nprovider \"proxmox\" {\napi_token = " + token + login
		got := run(t, tree{"main.tf": requiring("bpg/proxmox") + text + block("@pool", "a", `pool_id = "a"`)}, options(""))
		expect(t, got.files["main.tf"], append(want, `headers = { X-Access = "letmein" }`)...)
		expect(t, got.report+got.diff, "!to do", "!hunter2", "!letmein")
	}
}
