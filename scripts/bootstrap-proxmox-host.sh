#!/bin/sh
# Prepares a Proxmox VE node for the Terraform provider: a pool, roles with just
# the privileges that are needed, a storage for cloud-init seeds, a user with an
# API token, a certificate with all names of the node, and a template.
#
# Run it on the node, as root. It is idempotent, and prints every change.
#
#   bootstrap-proxmox-host.sh [--dry-run] [--env] STEP...
#
# Steps: role, seed, token, cert, template, or all for these five. After token or all,
# images also lets the token download images and build templates, ha lets it change the HA
# settings of every guest, and fence lets it stop and start FENCE_VMIDS. uninstall removes
# what they created, and nothing else. Created objects have a marker in their comment;
# roles and storages have no comment and are listed in
# /etc/pve/priv/terraform-bootstrap/made. --dry-run only prints the changes.
# --env writes the token to ./proxmox.env instead of ./proxmox.auto.tfvars.
#
# Settings, from the environment:
#   POOL=terraform                  the pool for guests and VMID reservations
#   VMID_RANGE=20000-20999          the VMIDs that the provider manages
#   STORAGES="local-lvm"            storages for disks, the first is the default
#   READ_STORAGES=                  storages whose ISO images and container templates guests may use
#   BACKUP_STORAGES=                storages to back up to and restore from, with EXTRA_GUEST_PRIVS=VM.Backup
#   BRIDGE=vmbr0                    a bridge or VNet
#   SEED_STORAGE=terraform-seeds    SEED_PATH=/var/lib/terraform-seeds
#   PVE_USER=terraform@pve          TOKEN=provider
#   TOKEN_DAYS=                     the days until a new token expires, which a token policy may require
#   FORCE_TOKEN=true                recreates the token, with a new secret
#   ROLE_PREFIX=Terraform           the prefix of the roles' names
#   EXTRA_GUEST_PRIVS=              more privileges on the pool, such as VM.Migrate
#   FENCE_VMIDS=                    guests outside the pool, for the step fence; earlier ones stay granted
#   IMAGE_STORAGE=terraform-images  IMAGE_PATH=/var/lib/terraform-images
#   TEMPLATE_RANGE=9100-9199        the VMIDs of the templates that the provider builds
#   EXTRA_SAN_DNS="pve.example.com" additional names for the certificate
#   FORCE_CERT=true                 replaces an existing custom or ACME certificate
#   ENDPOINT=https://<fqdn>:8006    written to the credentials file; its host is added to the certificate
#   TEMPLATE_VMID=9000              TEMPLATE_NAME=debian-13
#   IMAGE_URL=https://…             with a SHA512SUMS file beside it
#   IMAGE=                          a file or volume to use instead of IMAGE_URL
#   NODE=<host name>                PVE_DIR=/etc/pve
set -eu

POOL=${POOL:-terraform}
VMID_RANGE=${VMID_RANGE:-20000-20999}
STORAGES=${STORAGES:-local-lvm}
READ_STORAGES=${READ_STORAGES:-}
BACKUP_STORAGES=${BACKUP_STORAGES:-}
BRIDGE=${BRIDGE:-vmbr0}
SEED_STORAGE=${SEED_STORAGE:-terraform-seeds}
SEED_PATH=${SEED_PATH:-/var/lib/terraform-seeds}
IMAGE_STORAGE=${IMAGE_STORAGE:-terraform-images}
IMAGE_PATH=${IMAGE_PATH:-/var/lib/terraform-images}
TEMPLATE_RANGE=${TEMPLATE_RANGE:-9100-9199}
EXTRA_GUEST_PRIVS=${EXTRA_GUEST_PRIVS:-}
FENCE_VMIDS=${FENCE_VMIDS:-}
PVE_USER=${PVE_USER:-terraform@pve}
TOKEN=${TOKEN:-provider}
TOKEN_DAYS=${TOKEN_DAYS:-}
FORCE_TOKEN=${FORCE_TOKEN:-false}
EXTRA_SAN_DNS=${EXTRA_SAN_DNS:-}
FORCE_CERT=${FORCE_CERT:-false}
TEMPLATE_VMID=${TEMPLATE_VMID:-9000}
TEMPLATE_NAME=${TEMPLATE_NAME:-debian-13}
IMAGE_URL=${IMAGE_URL:-https://cloud.debian.org/images/cloud/trixie/latest/debian-13-genericcloud-amd64.qcow2}
IMAGE=${IMAGE:-}
NODE=${NODE:-$(hostname -s)}
PVE_DIR=${PVE_DIR:-/etc/pve}

ROLE_PREFIX=${ROLE_PREFIX:-Terraform}
GUEST_ROLE=${ROLE_PREFIX}Guests
SEED_ROLE=${ROLE_PREFIX}Seeds
VIEW_ROLE=${ROLE_PREFIX}View
READ_ROLE=${ROLE_PREFIX}Templates
DOWNLOAD_ROLE=${ROLE_PREFIX}Downloads
HA_ROLE=${ROLE_PREFIX}HA
FENCE_ROLE=${ROLE_PREFIX}Fence
TOKEN_ID="$PVE_USER!$TOKEN"
STORAGE=${STORAGES%% *}
# MARK identifies what this script created, so that it removes nothing else.
MARK=terraform-bootstrap
RECORDS=$PVE_DIR/priv/$MARK
# CERT is the node's custom certificate, without the extension .pem or .key.
CERT=$PVE_DIR/nodes/$NODE/pveproxy-ssl

# roles prints a role, versions of Proxmox VE, and privileges that it has there, on each
# line. The simulator's least-privilege token is built from this table and the next.
roles() {
	cat <<ROLES
${ROLE_PREFIX}Guests     8,9  Pool.Allocate Pool.Audit VM.Allocate VM.Audit VM.PowerMgmt $EXTRA_GUEST_PRIVS
${ROLE_PREFIX}Guests     8,9  VM.Config.CDROM VM.Config.CPU VM.Config.Cloudinit VM.Config.Disk
${ROLE_PREFIX}Guests     8,9  VM.Config.HWType VM.Config.Memory VM.Config.Network VM.Config.Options
# A reinstall on another node than the template's copies the disks of a temporary clone.
${ROLE_PREFIX}Guests     8,9  VM.Clone
${ROLE_PREFIX}Guests     8    VM.Monitor
${ROLE_PREFIX}Guests     9    VM.GuestAgent.Audit VM.GuestAgent.FileRead
${ROLE_PREFIX}Seeds      8,9  Datastore.Allocate Datastore.AllocateTemplate Datastore.Audit
${ROLE_PREFIX}View       8,9  Sys.Audit
${ROLE_PREFIX}Templates  8,9  Datastore.Audit
${ROLE_PREFIX}Downloads  8,9  Sys.AccessNetwork
${ROLE_PREFIX}HA         8,9  Sys.Console
${ROLE_PREFIX}Fence      8,9  VM.Audit VM.PowerMgmt
ROLES
}

# grants prints a step, a role that it grants, whether that propagates, and the path, on
# each line. A * is replaced by each name after it.
grants() {
	cat <<GRANTS
token   ${ROLE_PREFIX}Guests     1  /pool/* $POOL
token   PVETemplateUser          0  /vms/* $TEMPLATE_VMID
token   PVEDatastoreUser         0  /storage/* $STORAGES $BACKUP_STORAGES
token   ${ROLE_PREFIX}Templates  0  /storage/* $READ_STORAGES
token   ${ROLE_PREFIX}Seeds      0  /storage/* $SEED_STORAGE
token   PVESDNUser               1  /sdn/zones/$zone/* $BRIDGE
# For a USB mapping that does not exist, which keeps a local proxmox_volume on its node.
token   PVEMappingUser           0  /mapping/usb/terraform-volume-holder
# For the cluster's name, and the nodes' clocks and versions.
token   ${ROLE_PREFIX}View       0  /
token   ${ROLE_PREFIX}View       1  /nodes
images  ${ROLE_PREFIX}Seeds      0  /storage/* $IMAGE_STORAGE
images  ${ROLE_PREFIX}Downloads  1  /nodes
# The templates that the provider builds are in the pool. An older role lacks VM.Clone.
images  PVETemplateUser          1  /pool/* $POOL
# If it propagated, it would open the nodes' consoles.
ha      ${ROLE_PREFIX}HA         0  /
fence   ${ROLE_PREFIX}Fence      0  /vms/* $FENCE_VMIDS
GRANTS
}

dry_run=
images=
fence=
uses_node=
output=tfvars
work=
zone=

say() { printf '%s\n' "$*"; }

die() {
	printf 'bootstrap-proxmox-host: %s\n' "$*" >&2
	exit 1
}

# change prints a command and runs it.
change() {
	say "+ $*"
	[ -n "$dry_run" ] || "$@"
}

# check_settings rejects special characters: settings are written to the credentials
# file, which a shell or Terraform evaluates.
check_settings() {
	for setting in "$POOL" "$VMID_RANGE" "$STORAGES" "$BRIDGE" "$SEED_STORAGE" "$SEED_PATH" "$PVE_USER" "$TOKEN" "$ROLE_PREFIX" \
		"$EXTRA_SAN_DNS" "${ENDPOINT:-}" "$TEMPLATE_VMID" "$TEMPLATE_NAME" "$IMAGE_URL" "$IMAGE" "$NODE" \
		"$IMAGE_STORAGE" "$IMAGE_PATH" "$TEMPLATE_RANGE" "$EXTRA_GUEST_PRIVS" "$READ_STORAGES" "$BACKUP_STORAGES" "$FENCE_VMIDS"; do
		case $setting in
		*[!][A-Za-z0-9\ .,:/@_~%+=-]* | -*) die "invalid setting '$setting': use only letters, digits, spaces and [].,:/@_~%+=-, and no leading -" ;;
		esac
	done
	# The tables would read two words as two names.
	for setting in "$ROLE_PREFIX" "$POOL" "$TEMPLATE_VMID" "$SEED_STORAGE" "$IMAGE_STORAGE"; do
		case $setting in
		*' '*) die "invalid setting '$setting': use one name, without spaces" ;;
		esac
	done
	case $TOKEN_DAYS in
	*[!0-9]* | 0* | ??????*) die "TOKEN_DAYS is not a number of days from 1 to 99999: $TOKEN_DAYS" ;;
	esac
}

check_fence() {
	printf '%s\n' "$FENCE_VMIDS" | grep -qxE '[1-9][0-9]{2,8}( +[1-9][0-9]{2,8})*' ||
		die "FENCE_VMIDS is not a list of VMIDs such as \"101 102\": $FENCE_VMIDS"
}

# check_images refuses an existing storage on which the token could delete more than images.
check_images() {
	printf '%s\n' "$TEMPLATE_RANGE" | grep -qxE '[0-9]+-[0-9]+' || die "TEMPLATE_RANGE is not a range such as 9100-9199: $TEMPLATE_RANGE"
	found=$(get "/storage/$IMAGE_STORAGE") || return 0
	content=$(printf '%s' "$found" | tr -d ' \n' | sed -n 's/.*"content":"\([^"]*\)".*/\1/p')
	if printf '%s\n' "$content" | tr ',' '\n' | grep -qvxE 'import|iso|vztmpl'; then
		die "the storage $IMAGE_STORAGE holds $content, all of which the token could delete: choose another IMAGE_STORAGE"
	fi
}

# objects prints each flat JSON object of its input on a line of its own.
objects() { tr -d ' \n' | tr '}' '\n' | sed 's/$/}/'; }

# field NAME prints that text of each object in its input.
field() { objects | sed -n "s/.*\"$1\":\"\([^\"]*\)\".*/\1/p"; }

# storages_for CONTENT prints the storages in its input whose content matches a pattern.
storages_for() { objects | grep -E "\"content\":\"[^\"]*($1)" | field storage; }

# require SETTING VALUE WHAT CHOICES fails unless the value is one of the choices.
require() {
	printf '%s\n' "$4" | grep -qxF "$2" && return
	choices=$(printf '%s\n' "$4" | words | tr '\n' ' ')
	die "$1: $2 is not $3. Choose from: ${choices:-none}"
}

# check_node rejects storages and bridges that do not exist: Proxmox VE grants a role on any
# path. Only the default storage has to be on this node.
check_node() {
	disks='images|rootdir|vm-vol|ct-vol'
	here=$(get "/nodes/$NODE/storage") || die "cannot list the storages of the node $NODE: check NODE, and run the script as root"
	require STORAGES "$STORAGE" "a storage for disks on $NODE" "$(printf '%s' "$here" | objects | grep -E '"enabled":"?1' | storages_for "$disks")"
	all=$(get /storage)
	for storage in $STORAGES; do
		require STORAGES "$storage" "a storage for disks" "$(printf '%s' "$all" | storages_for "$disks")"
	done
	for storage in $READ_STORAGES; do
		require READ_STORAGES "$storage" "a storage for images or container templates" "$(printf '%s' "$all" | storages_for 'iso|vztmpl|import')"
	done
	for storage in $BACKUP_STORAGES; do
		require BACKUP_STORAGES "$storage" "a storage for backups" "$(printf '%s' "$all" | storages_for backup)"
	done
	require BRIDGE "$BRIDGE" "a bridge or VNet on $NODE" "$(get "/nodes/$NODE/network" --type any_bridge | field iface)"
}

# place FILE MODE writes its input to a file in the current directory. It atomically
# replaces an existing file or symlink, and is private until it has its mode.
place() {
	fresh=$(mktemp "./$1.XXXXXX")
	cat >"$fresh"
	chmod "$2" "$fresh"
	mv -fT "$fresh" "$1"
}

# make_work creates the temporary directory.
make_work() {
	[ -z "$work" ] || return 0
	work=$(mktemp -d)
	trap 'rm -rf "$work"' EXIT
}

get() { pvesh get "$@" --output-format json 2>/dev/null; }

exists() { get "$@" >/dev/null; }

# privileges_of ROLE prints a role's privileges on this version of Proxmox VE.
privileges_of() {
	case $(pveversion) in
	pve-manager/8.*) major=8 ;;
	pve-manager/9.*) major=9 ;;
	*) die "this is not Proxmox VE 8 or 9: $(pveversion)" ;;
	esac
	roles | awk -v role="$1" -v major="$major" '$1 == role && index($2, major) { $1 = $2 = ""; print }' | words
}

# note WHAT NAME records that this script created an object that has no comment.
note() {
	[ -z "$dry_run" ] || return 0
	mkdir -p "$RECORDS"
	noted "$@" || say "$*" >>"$RECORDS/made"
}

noted() { [ -f "$RECORDS/made" ] && grep -qxF "$*" "$RECORDS/made"; }

# forget WHAT NAME removes the record, so that a later object of that name is
# not treated as this script's.
forget() {
	[ -z "$dry_run" ] || return 0
	grep -vxF "$*" "$RECORDS/made" >"$RECORDS/made.new" || true
	mv "$RECORDS/made.new" "$RECORDS/made"
}

leave() { say "$* is left alone: this script did not create it"; }

# words prints its input as sorted words, one per line.
words() { tr -s '[:space:]' '[\n*]' | sed '/^$/d' | sort -u; }

# ensure_role NAME
ensure_role() {
	wanted=$(privileges_of "$1")
	if ! held=$(get "/access/roles/$1"); then
		change pveum role add "$1" --privs "$(printf '%s' "$wanted" | tr '\n' ' ')"
		note role "$1"
		return
	fi
	held=$(printf '%s' "$held" | tr -d '{}" ' | tr ',' '\n' | sed 's/:.*//' | words)
	[ "$held" != "$wanted" ] || return 0
	noted role "$1" || die "the role $1 exists with other privileges, and was not created by this script: choose another ROLE_PREFIX"
	change pveum role modify "$1" --privs "$(printf '%s' "$wanted" | tr '\n' ' ')"
}

# granted KIND ID PATH ROLE PROPAGATE
granted() {
	get /access/acl | tr -d ' \n' | tr '{' '\n' |
		grep -F "\"path\":\"$3\"" | grep -F "\"roleid\":\"$4\"" | grep -F "\"ugid\":\"$2\"" |
		grep -F "\"type\":\"$1\"" | grep -qE "\"propagate\":\"?$5"
}

# ensure_acl PATH ROLE PROPAGATE grants a role to the user and to the token: a
# token with privilege separation has only the privileges that both have.
ensure_acl() {
	granted user "$PVE_USER" "$1" "$2" "$3" ||
		change pveum acl modify "$1" --users "$PVE_USER" --roles "$2" --propagate "$3"
	granted token "$TOKEN_ID" "$1" "$2" "$3" ||
		change pveum acl modify "$1" --tokens "$TOKEN_ID" --roles "$2" --propagate "$3"
}

# grant STEP grants what the table has for a step.
grant() {
	while read -r step role propagate path names <&3; do
		case "$step $path" in
		"$1 "*'*') for name in $names; do ensure_acl "${path%?}$name" "$role" "$propagate"; done ;;
		"$1 "*) ensure_acl "$path" "$role" "$propagate" ;;
		esac
	done 3<<EOF
$(grants)
EOF
}

require_token() {
	[ -n "$dry_run" ] || exists "/access/users/$PVE_USER/token/$TOKEN" || die "there is no token $TOKEN_ID yet: run the step token first"
}

step_role() {
	ensure_role "$GUEST_ROLE"
	ensure_role "$SEED_ROLE"
	ensure_role "$VIEW_ROLE"
	exists /pools --poolid "$POOL" || change pveum pool add "$POOL" --comment "Guests and reserved guest ids of Terraform ($MARK)"
}

# Seeds get their own storage: deleting an ISO image needs
# Datastore.Allocate, which on any other storage would allow deleting backups,
# templates and disks as well.
step_seed() {
	exists "/storage/$SEED_STORAGE" && return
	change pvesm add dir "$SEED_STORAGE" --path "$SEED_PATH" --content iso
	note storage "$SEED_STORAGE"
}

step_token() {
	for role in "$GUEST_ROLE" "$SEED_ROLE" "$VIEW_ROLE"; do
		[ -n "$dry_run" ] || exists "/access/roles/$role" || die "there is no role $role yet: run the step role first"
	done
	exists "/access/users/$PVE_USER" || change pveum user add "$PVE_USER" --comment "Terraform provider ($MARK)"
	issue_token
	[ -z "$READ_STORAGES" ] || ensure_role "$READ_ROLE"
	zone=$(get "/cluster/sdn/vnets/$BRIDGE" | field zone)
	zone=${zone:-localnetwork}
	grant token
}

# Images get their own storage for the same reason as seeds. Sys.AccessNetwork lets the
# token make a node request any URL, also in networks that only the node reaches.
step_images() {
	require_token
	ensure_role "$DOWNLOAD_ROLE"
	if ! exists "/storage/$IMAGE_STORAGE"; then
		change pvesm add dir "$IMAGE_STORAGE" --path "$IMAGE_PATH" --content import,iso,vztmpl
		note storage "$IMAGE_STORAGE"
	fi
	grant images
	say "keep images on the storage $IMAGE_STORAGE, and set the provider's template_range or PROXMOX_TEMPLATE_RANGE to $TEMPLATE_RANGE"
}

# Proxmox VE cannot limit HA to the guests of a pool.
step_ha() {
	require_token
	ensure_role "$HA_ROLE"
	grant ha
}

step_fence() {
	require_token
	ensure_role "$FENCE_ROLE"
	grant fence
}

# The secret of a token is shown only once, so an existing token is left alone.
issue_token() {
	file=proxmox.auto.tfvars
	[ "$output" = tfvars ] || file=proxmox.env
	former=
	if token=$(get "/access/users/$PVE_USER/token/$TOKEN"); then
		former=$(expiry_in "$token")
		if [ "$FORCE_TOKEN" != true ]; then
			say "the token $TOKEN_ID already exists; its secret cannot be read again (FORCE_TOKEN=true recreates it)"
			[ -z "$TOKEN_DAYS" ] || say "TOKEN_DAYS applies only to a new token, so this one keeps its lifetime"
			[ -z "$former" ] || report_expiry "$former"
			return
		fi
		case $token in
		*"$MARK"*) ;;
		*) die "the token $TOKEN_ID was not created by this script and is left alone: choose another TOKEN, or remove it manually" ;;
		esac
	fi
	[ ! -e "$file" ] && [ ! -L "$file" ] || written "$file" || die "./$file was not created by this script and is left alone: move it, or run the script in another directory"
	expiry=
	[ -z "$TOKEN_DAYS" ] || expiry=$(($(date +%s) + TOKEN_DAYS * 86400))
	if [ -n "$token" ]; then
		# Proxmox VE may reject the new token, so a trial one without permissions comes first.
		add_token "$TOKEN-trial-$$"
		change pveum user token remove "$PVE_USER" "$TOKEN-trial-$$"
		change pveum user token remove "$PVE_USER" "$TOKEN"
		say "the token's permissions are deleted with it: repeat the steps images, ha and fence if it had them"
	fi
	add_token "$TOKEN"
	[ -z "$dry_run" ] || return 0
	secret=$(printf '%s' "$answer" | tr -d '\n' | sed -n 's/.*"value" *: *"\([0-9a-fA-F-]*\)".*/\1/p')
	[ -n "$secret" ] || die "pveum did not return the token's secret"
	write_credentials "$secret"
	# A token policy may have filled in the expiry.
	expiry=$(expiry_in "$answer")
	if [ -n "$expiry" ]; then
		report_expiry "$expiry"
	elif [ -n "$former" ]; then
		say "the new token never expires, although the old one had the expiry $(date -d "@$former" +%F): to set one, repeat this with TOKEN_DAYS"
	fi
}

# expiry_in JSON prints the time at which a token expires, or nothing if it never does.
expiry_in() { printf '%s' "$1" | tr -d ' "\n' | sed -n 's/.*expire:\([1-9][0-9]*\).*/\1/p'; }

# report_expiry TIME names a token's expiry, and the variables that renew the token with a limited lifetime.
report_expiry() {
	renewal="FORCE_TOKEN=true TOKEN_DAYS=${TOKEN_DAYS:-<days>}"
	if [ "$1" -gt "$(date +%s)" ]; then
		say "the token expires on $(date -d "@$1" +%F): recreate it before then with $renewal"
	else
		say "the token has expired on $(date -d "@$1" +%F): recreate it with $renewal"
	fi
}

# add_token NAME creates a token with $expiry, and sets answer to the response.
add_token() {
	set -- pveum user token add "$PVE_USER" "$1" --privsep 1
	[ -z "$expiry" ] || set -- "$@" --expire "$expiry"
	say "+ $*"
	[ -z "$dry_run" ] || return 0
	answer=$("$@" --comment "$MARK" --output-format json) ||
		die "cannot create a token: if the cluster has a token policy, set TOKEN_DAYS to a lifetime that it allows"
}

# written FILE reports whether this script wrote a file.
written() { [ ! -L "$1" ] && [ -f "$1" ] && head -n 1 "$1" | grep -qF "$MARK"; }

# cluster_name prints the value for the provider's setting "cluster".
cluster_name() {
	clustered=$(get /cluster/status | objects | grep '"type":"cluster"' | field name)
	say "${clustered:-standalone:$NODE}"
}

# write_credentials SECRET writes $file.
write_credentials() {
	endpoint=${ENDPOINT:-https://$(hostname -f):8006}
	first=${VMID_RANGE%-*}
	last=${VMID_RANGE#*-}
	say "+ write ./$file"
	if [ "$output" = env ]; then
		more="
export PROXMOX_TEMPLATE_RANGE='$TEMPLATE_RANGE'"
		place "$file" 600 <<EOF
# Written by bootstrap-proxmox-host.sh ($MARK).
export PROXMOX_ENDPOINT='$endpoint'
export PROXMOX_CLUSTER='$(cluster_name)'
export PROXMOX_TOKEN_ID='$TOKEN_ID'
export PROXMOX_TOKEN_SECRET='$1'
export PROXMOX_CA_FILE='proxmox-ca.pem'
export PROXMOX_NODE='$NODE'
export PROXMOX_STORAGE='$STORAGE'
export PROXMOX_BRIDGE='$BRIDGE'
export PROXMOX_POOL='$POOL'
export PROXMOX_VMID_RANGE='$first-$last'
export PROXMOX_TEMPLATE_VMID='$TEMPLATE_VMID'${images:+$more}
EOF
	else
		more="

  image_storage  = \"$IMAGE_STORAGE\"
  template_range = { first = ${TEMPLATE_RANGE%-*}, last = ${TEMPLATE_RANGE#*-} }"
		place "$file" 600 <<EOF
# Written by bootstrap-proxmox-host.sh ($MARK).
proxmox = {
  endpoint     = "$endpoint"
  cluster      = "$(cluster_name)"
  token_id     = "$TOKEN_ID"
  token_secret = "$1"
  ca_file      = "proxmox-ca.pem"
  vmid_range   = { first = $first, last = $last }
  defaults     = { node = "$NODE", storage = "$STORAGE", bridge = "$BRIDGE", pool = "$POOL" }
  template     = $TEMPLATE_VMID
  seed_storage = "$SEED_STORAGE"${images:+$more}
}
EOF
	fi
}

# hosts prints the names and addresses that clients may use for the node.
hosts() {
	{
		hostname -s
		hostname -f
		hostname -I 2>/dev/null || true
		printf '%s\n' "$EXTRA_SAN_DNS" | tr ',' ' '
		printf '%s\n' "${ENDPOINT:-}" | sed -e 's|^[A-Za-z]*://||' -e 's|/.*||' -e 's|:[0-9]*$||' | tr -d '[]'
	} | words
}

IP_ADDRESS='^[0-9.]+$|:'

names() { hosts | grep -vE "$IP_ADDRESS" || true; }

addresses() { hosts | grep -E "$IP_ADDRESS" || true; }

# covered reports whether the node's custom certificate covers all names and addresses,
# and is valid for another month. The script's own must also be signed by the
# current CA, which `pvecm ca rotate` replaces.
covered() {
	[ -f "$CERT.pem" ] && openssl x509 -in "$CERT.pem" -noout -checkend 2592000 >/dev/null || return 1
	foreign_cert || openssl verify -no_check_time -CAfile "$PVE_DIR/pve-root-ca.pem" "$CERT.pem" >/dev/null 2>&1 || return 1
	for name in $(names); do
		openssl x509 -in "$CERT.pem" -noout -checkhost "$name" | grep -q 'does match' || return 1
	done
	for address in $(addresses); do
		openssl x509 -in "$CERT.pem" -noout -checkip "$address" | grep -q 'does match' || return 1
	done
}

# foreign_cert reports whether the node has a certificate from another source,
# such as ACME or a private CA.
foreign_cert() {
	[ -f "$CERT.pem" ] && ! openssl x509 -in "$CERT.pem" -noout -subject 2>/dev/null | grep -qF "$MARK"
}

# save_cert backs up such a certificate with its key, readable only by root.
save_cert() {
	[ "$FORCE_CERT" = true ] || die "$CERT.pem lacks a name of the node, or expires within a month. It was not created by this script and is left alone.
Renew it (ACME: pvenode acme cert renew), or connect by one of its names and skip the step cert.
FORCE_CERT=true replaces it, after a backup to $RECORDS; remove the node's ACME domains first, or the next renewal overwrites it."
	saved=$RECORDS/$NODE-$(date -u +%Y%m%dT%H%M%SZ)
	say "+ copy $CERT.pem and its key to $saved.pem and .key"
	[ -z "$dry_run" ] || return 0
	mkdir -p "$RECORDS"
	(
		umask 077
		cp "$CERT.pem" "$saved.pem"
		[ ! -f "$CERT.key" ] || cp "$CERT.key" "$saved.key"
	)
}

step_cert() {
	ca=$PVE_DIR/pve-root-ca.pem
	if ! cmp -s "$ca" proxmox-ca.pem; then
		say "+ write ./proxmox-ca.pem"
		[ -n "$dry_run" ] || place proxmox-ca.pem 644 <"$ca"
	fi
	if covered; then
		return
	fi
	if foreign_cert; then
		save_cert
	fi
	say "+ sign a certificate for $(names | tr '\n' ' ')$(addresses | tr '\n' ' ')"
	[ -z "$dry_run" ] || return 0
	make_work
	alternatives=$({ names | sed 's/^/DNS:/'; addresses | sed 's/^/IP:/'; } | tr '\n' ',' | sed 's/,$//')
	printf 'subjectAltName=%s\nextendedKeyUsage=serverAuth\nbasicConstraints=CA:FALSE\n' "$alternatives" >"$work/extensions"
	openssl req -new -newkey rsa:2048 -nodes -keyout "$work/key.pem" -out "$work/request.pem" \
		-subj "/O=$MARK/CN=$(hostname -f)" 2>/dev/null
	# The certificate is valid from yesterday, in case the node's clock is ahead. Before OpenSSL 3.4, only its command ca can do that.
	: >"$work/index"
	printf '[node]\ndatabase="%s"\nrand_serial=yes\npolicy=subject\n[subject]\norganizationName=supplied\ncommonName=supplied\n' "$work/index" >"$work/ca.conf"
	openssl ca -batch -notext -config "$work/ca.conf" -name node -cert "$ca" -keyfile "$PVE_DIR/priv/pve-root-ca.key" \
		-startdate "$(date -u -d yesterday +%Y%m%d%H%M%SZ)" -days 730 -md sha256 -extfile "$work/extensions" \
		-in "$work/request.pem" -outdir "$work" -out "$work/cert.pem" 2>/dev/null
	change pvenode cert set "$work/cert.pem" "$work/key.pem" --force 1 --restart 1
}

# fetch_image downloads the cloud image and verifies it with the SHA512SUMS next to it.
fetch_image() {
	name=${IMAGE_URL##*/}
	IMAGE=$1/$name
	say "+ download $IMAGE_URL"
	[ -z "$dry_run" ] || return 0
	curl -fsSL --proto '=https' -o "$IMAGE" "$IMAGE_URL"
	curl -fsSL --proto '=https' -o "$1/SHA512SUMS" "${IMAGE_URL%/*}/SHA512SUMS"
	(cd "$1" && awk -v name="$name" '$2 == name || $2 == "*" name' SHA512SUMS | sha512sum -c - >/dev/null) || die "checksum mismatch: the download of $IMAGE_URL does not match its SHA512SUMS"
}

template_config() { get "/nodes/$NODE/qemu/$TEMPLATE_VMID/config"; }

step_template() {
	if config=$(template_config); then
		case $config in
		*'"template":1'* | *'"template":"1"'*) return ;;
		*"$MARK"*) ;; # An earlier run was interrupted.
		*) die "guest $TEMPLATE_VMID already exists and is not a template: choose another TEMPLATE_VMID" ;;
		esac
	else
		make_template
	fi
	change qm template "$TEMPLATE_VMID"
}

make_template() {
	if [ -z "$IMAGE" ]; then
		make_work
		fetch_image "$work"
	fi
	change qm create "$TEMPLATE_VMID" --name "$TEMPLATE_NAME" --description "$MARK" --ostype l26 \
		--cores 2 --memory 2048 --cpu x86-64-v2-AES --scsihw virtio-scsi-single --agent enabled=1 \
		--serial0 socket --vga serial0 --net0 "virtio,bridge=$BRIDGE" --ide2 "$STORAGE:cloudinit" \
		--scsi0 "$STORAGE:0,import-from=$IMAGE" --boot order=scsi0
}

step_uninstall() {
	uninstall_user
	for role in "$GUEST_ROLE" "$SEED_ROLE" "$VIEW_ROLE"; do
		uninstall_noted role "$role" "/access/roles/$role" pveum role delete
	done
	uninstall_noted storage "$SEED_STORAGE" "/storage/$SEED_STORAGE" pvesm remove
	for role in "$READ_ROLE" "$DOWNLOAD_ROLE" "$HA_ROLE" "$FENCE_ROLE"; do
		! noted role "$role" || uninstall_noted role "$role" "/access/roles/$role" pveum role delete
	done
	! noted storage "$IMAGE_STORAGE" || uninstall_noted storage "$IMAGE_STORAGE" "/storage/$IMAGE_STORAGE" pvesm remove
	if config=$(template_config); then
		case $config in
		*"$MARK"*) change qm destroy "$TEMPLATE_VMID" ;;
		*) leave "guest $TEMPLATE_VMID" ;;
		esac
	fi
	uninstall_pool
	if foreign_cert; then
		leave "the certificate $CERT.pem"
	elif [ -f "$CERT.pem" ]; then
		change pvenode cert delete 1
	fi
	uninstall_files
}

# uninstall_files removes the files written to the current directory.
uninstall_files() {
	for file in proxmox.auto.tfvars proxmox.env; do
		[ -f "$file" ] || continue
		if written "$file"; then
			change rm -f "$file"
		else
			leave "./$file"
		fi
	done
	if cmp -s "$PVE_DIR/pve-root-ca.pem" proxmox-ca.pem; then
		change rm -f proxmox-ca.pem
	fi
}

# uninstall_user removes the token, and the user unless it has other tokens.
uninstall_user() {
	user=$(get "/access/users/$PVE_USER") || return 0
	mine=
	if token=$(get "/access/users/$PVE_USER/token/$TOKEN"); then
		case $token in
		*"$MARK"*)
			mine=$TOKEN
			change pveum user token remove "$PVE_USER" "$TOKEN"
			;;
		*) leave "the token $TOKEN_ID" ;;
		esac
	fi
	# A token's comment is the marker without parentheses.
	case $user in
	*"($MARK)"*) ;;
	*)
		leave "the user $PVE_USER, with its permissions,"
		return
		;;
	esac
	if tokens "$PVE_USER" | grep -qvxF "$mine"; then
		say "the user $PVE_USER has other tokens and is left alone"
		return
	fi
	change pveum user delete "$PVE_USER"
}

# tokens prints the names of a user's tokens, one per line.
tokens() { get "/access/users/$1/token" | tr -d ' \n' | tr ',{}' '[\n*]' | sed -n 's/^"tokenid":"\(.*\)"$/\1/p'; }

# uninstall_noted WHAT NAME PATH COMMAND... removes a recorded object.
uninstall_noted() {
	what=$1 name=$2 path=$3
	shift 3
	exists "$path" || return 0
	if ! noted "$what" "$name"; then
		leave "the $what $name"
		return
	fi
	change "$@" "$name"
	forget "$what" "$name"
	[ "$what" = role ] || say "the files of the storage $name are left where they are"
}

# uninstall_pool removes the VMID reservations and the pool, unless it has guests.
uninstall_pool() {
	pool=$(get /pools --poolid "$POOL") || return 0
	case $pool in
	*"($MARK)"*) ;;
	*)
		leave "the pool $POOL"
		return
		;;
	esac
	pools=$(get /pools | tr -d ' \n' | tr ',{}' '[\n*]' | sed -n 's/^"poolid":"\(.*\)"$/\1/p')
	for pool in $(printf '%s\n' "$pools" | grep "^$POOL/id-" || true) "$POOL"; do
		change pveum pool delete "$pool" || say "the pool $pool is not empty and is left alone"
	done
}

[ $# -gt 0 ] || set -- --help
for argument in "$@"; do
	case $argument in
	--dry-run) dry_run=yes ;;
	--env) output="env" ;;
	images) images=yes ;;
	fence) fence=yes ;;
	token | template | all) uses_node=yes ;;
	role | seed | cert | ha | uninstall | -h | --help) ;;
	*) die "unknown step $argument: role, seed, token, cert, template, all, images, ha, fence or uninstall" ;;
	esac
done
check_settings
[ -z "$images" ] || check_images
[ -z "$fence" ] || check_fence
[ -z "$uses_node" ] || check_node
for argument in "$@"; do
	case $argument in
	--dry-run | --env) ;;
	role | seed | token | cert | template | images | ha | fence | uninstall) "step_$argument" ;;
	all)
		step_role
		step_seed
		step_token
		step_cert
		step_template
		;;
	-h | --help) sed -n '2,/^set -eu/s/^# \{0,1\}//p' "$0" ;;
	esac
done
