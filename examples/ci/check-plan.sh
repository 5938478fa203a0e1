#!/bin/sh
# Runs a plan, lists its downtime and lost data, and fails unless they are allowed. It needs jq.
#
#   sh check-plan.sh terraform -out=tfplan    # or tofu, followed by any options of plan
#
# ALLOW_DOWNTIME and ALLOW_DATA_LOSS have one address on each line: an instance, a resource or a
# module, or * for all. What may lose data may also go down.
#
# It exits with 0 if everything is allowed, with 2 if not, and with 1 if the plan fails.
set -eu

fail() {
	echo "$1" >&2
	exit 1
}

[ $# -gt 0 ] || fail 'Usage: check-plan.sh terraform|tofu [OPTION...]'
command -v jq >/dev/null || fail 'Install jq, which reads the plan.'
cli=$1
shift
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
messages=$work/messages

# The last -out counts.
saved=$work/plan previous=
for option; do
	case $previous in -out | --out) saved=$option ;; esac
	case $option in -out=* | --out=*) saved=${option#*=} ;; esac
	previous=$option
done

# The warnings come last, so only the exit status proves that none is missing.
status=0
"$cli" plan -json -input=false -out="$work/plan" "$@" >"$messages" || status=$?
jq -r '.diagnostic // empty | "\(.severity): \(.summary)", "  with \(.address // empty)", .detail, ""' "$messages" >&2 ||
	fail 'The output of the plan is not JSON.'
[ $status = 0 ] || fail "The plan has failed with the exit status $status."
jq -es 'any(.type == "change_summary")' "$messages" >/dev/null || fail 'The plan has not finished.'

# No warning repeats an edit of power or link_down, so these come from the saved plan.
if jq -es 'any(.change.action == "update" and (.change.resource.resource_type | . == "proxmox_vm" or . == "proxmox_container"))' "$messages" >/dev/null; then
	"$cli" show -json "$saved" >"$work/diff" || fail 'The saved plan cannot be shown.'
	jq -c '.resource_changes[]? | select(.change.actions == ["update"] and (.type == "proxmox_vm" or .type == "proxmox_container"))
		| .address as $address | .change | .before as $old | select($old.status == "running" or $old.status == "paused")
		| (.after.power | select(. != $old.power and . != $old.status and (. == "stopped" or . == "paused")) | "power to \(.)"),
			(.after.network // {} | to_entries[] | select(.value.link_down and $old.devices[.key] and ($old.network[.key].link_down | not)) | "link_down of \(.key)")
		| {outage: {effect: "downtime", address: $address, text: "plan to set \(.)"}}' "$work/diff" >>"$messages" || fail 'The saved plan cannot be read.'
fi

report=$(jq -rs --arg downtime "${ALLOW_DOWNTIME:-}" --arg loss "${ALLOW_DATA_LOSS:-}" '
	def oneOf(list): . as $value | any(list; . == $value);
	def starts(list): . as $text | any(list; . as $start | $text | startswith($start));
	def ends(list): . as $text | any(list; . as $last | $text | endswith($last));

	# These are the summaries of "What the plan announces".
	def announced:
		if ends(" is reinstalled by this apply", " may be reinstalled", " is restored from a backup by this apply", " may be restored from a backup")
			or starts("The update deletes volumes with their data: ", "The update may delete volumes with their data: ",
				"The update erases the encryption key of storage ", "The update may erase the encryption key of storage ",
				"The backup prunes older backups", "Cannot tell which older backups the action prunes",
				"A shorter retention prunes backups: ", "A shorter retention may prune backups: ", "A backup job prunes the backups of another job")
		then "data loss"
		elif ends(" is restarted by this apply", " may be restarted", " is shut down by this apply", " may be shut down",
				" is paused by this apply", " may be paused", " is migrated with downtime by this apply", " may be migrated with downtime",
				" is disconnected from a network by this apply", " may be disconnected from a network",
				" has a disk unplugged by this apply", " may have a disk unplugged")
			or starts("HA may migrate guests when this plan is applied", "Copying a disk interrupts the running VM that owns it",
				"A backup job interrupts its guests at each run: ", "A backup job may interrupt its guests at each run: ",
				"Guests lose access to their volumes on a changed storage", "Guests lose their network ",
				"The apply removes a management address of node ")
		then "downtime"
		else empty end;

	# A destroy, a replacement, a fence and an action need no warning, because the plan shows them.
	def planned:
		if (.action | oneOf("delete", "replace")) and (.resource.resource_type | oneOf("proxmox_vm", "proxmox_container",
			"proxmox_template", "proxmox_volume", "proxmox_snapshot", "proxmox_storage", "proxmox_zfs_pool", "proxmox_ceph_pool", "proxmox_ceph_fs"))
		then "data loss"
		elif (.action | oneOf("create", "update", "replace")) and .resource.resource_type == "proxmox_fence_action" then "downtime"
		else empty end;
	def invoked:
		if . == "proxmox_rollback" then "data loss"
		elif oneOf("proxmox_vm_power", "proxmox_container_power", "proxmox_migrate", "proxmox_backup", "proxmox_fence") then "downtime"
		else empty end;

	def addresses: split("\n") | map(sub("^\\s+"; "") | sub("\\s+$"; "") | select(. != ""));
	def within($list): . as $address | any($list[]; . == "*" or . == $address or (. as $parent | $address | starts($parent + ("[", "."))));

	($loss | addresses) as $mayLose | ($mayLose + ($downtime | addresses)) as $mayGoDown

	# Terraform drops a warning that equals another, as for the same VMID and name in two clusters.
	# So a warning counts for each updated guest that has the same resource name and VMID.
	| (map(select(.type == "refresh_start") | .hook | select(.id_value)
		| {key: .resource.addr, value: "\(.resource.resource_type).\(.resource.resource_name) \(.id_value)"}) | from_entries) as $ids
	| (map(select(.type == "planned_change" and .change.action == "update") | .change.resource.addr | select($ids[.]))
		| group_by($ids[.]) | map({key: $ids[.[0]], value: .}) | from_entries) as $twins

	| map(
		(.diagnostic // empty | (.address // "") as $address
			| {effect: (.summary | announced), address: ($address, $twins[$ids[$address] // ""][]?), text: .summary}),
		(select(.type == "planned_change") | .change | {effect: planned, address: .resource.addr, text: "plan to \(.action)"}),
		(.outage // empty),
		(.invocation.action_addr // empty | {effect: (.action_type | invoked), address: .addr, text: "plan to invoke"})
	)
	| unique[]
	| (if .effect == "downtime" then $mayGoDown else $mayLose end) as $allowed
	| "\(if .address | within($allowed) then "allowed" else "NOT ALLOWED" end): \(.effect): \(.address): \(.text)"
' "$messages") || fail 'The plan cannot be read.'

printf '%s\n' "${report:-The plan has no downtime and loses no data.}"
if printf '%s\n' "$report" | grep -q '^NOT ALLOWED'; then
	echo 'Change the configuration, or add these addresses to ALLOW_DOWNTIME or ALLOW_DATA_LOSS.' >&2
	exit 2
fi
