#!/bin/sh
# Lists the resources that have changed outside Terraform, and prints nothing if none has. It needs jq,
# and does not write the state.
#
#   sh drift-report.sh terraform    # or tofu, followed by any options of plan
#
# IGNORE has more attributes to ignore, separated by spaces, such as "proxmox_vm.node proxmox_vm.status".
#
# It exits with 0 if nothing has changed, with 2 if something has, and with 1 if it cannot tell.
set -eu

fail() {
	echo "$1" >&2
	exit 1
}

[ $# -gt 0 ] || fail 'Usage: drift-report.sh terraform|tofu [OPTION...]'
command -v jq >/dev/null || fail 'Install jq, which reads the plan.'
cli=$1
shift
files=$(mktemp -d) # A saved plan contains secrets.
trap 'rm -rf "$files"' EXIT
trap 'exit 1' HUP INT TERM

if ! "$cli" plan -refresh-only -json -input=false -out="$files/plan" "$@" >"$files/messages"; then
	jq -r '.diagnostic // empty | select(.severity == "error") | .summary, .detail' "$files/messages" >&2 || true
	fail 'The refresh has failed.'
fi
"$cli" show -json "$files/plan" >"$files/shown" || fail 'The plan cannot be shown.'

# A guest reports its addresses some time after its start, and any node may answer a request.
changes=$(jq -rs --arg more "${IGNORE:-}" '
	# A reboot ends pending changes, and the volumes that have left their slots are then unused. A new pending change is drift.
	def withoutReboot:
		if .before.reboot_required and .after.reboot_required then
			(.before.reboot_required - .after.reboot_required) as $done
			| [.before.devices[$done[] + "_until_reboot"] // empty | split(",")[0]] as $left
			| .before.reboot_required -= $done
			| del(.before.devices[$done[] + "_until_reboot"])
			| (.before.devices, .after.devices | objects) |= with_entries(select([.value] - $left != []))
		else . end;

	[("proxmox_vm.", "proxmox_container.") + ("addresses", "addresses_stale", "ipv4_address", "ipv6_address"),
		"proxmox_connection.answering_node", ($more | splits("\\s+"))] as $ignored
	| if length == 1 and .[0].format_version then .[0] else error("The output of show is not a plan.") end
	| .resource_drift[]? | .type as $type | (.change | withoutReboot) as {$before, $after}
	| if $after == null then "\(.address): no longer exists"
	else
		[$before + $after | keys[] | select($before[.] != $after[.] and (["\($type).\(.)"] - $ignored != []))] as $names
		| select($names != []) | "\(.address): changed: \($names | join(", "))"
	end
' "$files/shown") || fail 'The plan cannot be read.'

# What the provider cannot read keeps its state, with one of these warnings.
unread=$(jq -r '.diagnostic // empty | select(.summary
	| test("^(Refresh skipped|Cannot (refresh|read|tell whether|check that))|(are not refreshed|cannot be read)$")) | .summary, .detail
' "$files/messages") || fail 'The output of the plan is not JSON.'

[ -z "$changes" ] || printf '%s\n' "$changes"
[ -z "$unread" ] || fail "The report is incomplete. $unread"
[ -z "$changes" ] || exit 2
