#!/bin/sh
# Logs in to Proxmox VE with a second factor, and prints a ticket, which serves as the password for two hours:
#
#   PROXMOX_PASSWORD=$(sh proxmox-ticket.sh) && export PROXMOX_PASSWORD
#
# It reads two lines from the terminal or from standard input: the password, and a TOTP code. In place of the code,
# it also takes recovery:KEY or yubico:OTP. It never retries, because failed codes lock the user's TOTP entries.
#
# It needs curl and jq, and reads these variables of the provider: PROXMOX_ENDPOINT, PROXMOX_USERNAME (defaults to
# root@pam), and one of PROXMOX_CA_FILE, PROXMOX_CA_PEM and PROXMOX_INSECURE.
set -eu
set +ax # Secrets stay out of traces and the environment. Only pipes and the shell's own printf carry them.

fail() {
	printf '%s\n' "$*" >&2
	exit 1
}

for program in curl jq; do
	command -v "$program" >/dev/null || fail "Install $program, which this script needs."
done

user=${PROXMOX_USERNAME:-root@pam}
endpoint=${PROXMOX_ENDPOINT:-}
endpoint=${endpoint%/}
endpoint=${endpoint%/api2/json}
case $endpoint in
https://*/*) ;;
https://*\]) endpoint=$endpoint:8006 ;;
https://*:*) ;;
https://?*) endpoint=$endpoint:8006 ;;
*) fail "Set PROXMOX_ENDPOINT, such as https://pve1.example.com:8006." ;;
esac

advice="Check PROXMOX_ENDPOINT and PROXMOX_CA_FILE."
if [ -n "${PROXMOX_TLS_FINGERPRINT:-}" ] && [ -z "${PROXMOX_CA_FILE:-}${PROXMOX_CA_PEM:-}" ]; then
	advice="This script cannot use PROXMOX_TLS_FINGERPRINT. Copy /etc/pve/pve-root-ca.pem from a node, and run: PROXMOX_CA_FILE=pve-root-ca.pem sh proxmox-ticket.sh"
fi

# ask sets secret to the next line of the input, which a terminal does not show.
ask() {
	if [ -t 0 ]; then
		trap 'stty echo' EXIT
		trap 'exit 1' HUP INT TERM
		stty -echo
		printf '%s of %s: ' "$1" "$user" >&2
	fi
	IFS= read -r secret || true
	secret=${secret%"$(printf '\r')"}
	if [ -t 0 ]; then echo >&2; fi
	[ -n "$secret" ] || fail "$1 is missing."
}

encode() { printf '%s' "$1" | jq -sRr @uri; }

# post sends the form on its input, and prints the response with the status code at its end.
post() {
	set --
	case ${PROXMOX_INSECURE:-} in 1 | [Tt]rue | TRUE) set -- --insecure ;; esac
	if [ -n "${PROXMOX_CA_PEM:-}" ]; then set -- --cacert /dev/fd/3; fi
	if [ -n "${PROXMOX_CA_FILE:-}" ]; then set -- --cacert "$PROXMOX_CA_FILE"; fi
	# --disable ignores .curlrc, which may ask for retries.
	curl --disable --silent --show-error --globoff --max-time 60 --write-out '%{http_code}' --data @- "$@" \
		"$endpoint/api2/json/access/ticket" 3<<END
${PROXMOX_CA_PEM:-}
END
}

# log_in sets ticket. Its arguments are the fields after the username, and the message for a rejection.
log_in() {
	response=$(printf 'username=%s&%s' "$(encode "$user")" "$1" | post) ||
		fail "Cannot connect to $endpoint. $advice"
	body=${response%???}
	status=${response#"$body"}
	[ "$status" != 401 ] || fail "$2"
	ticket=$(printf '%s' "$body" | jq -r '.data.ticket // empty' 2>/dev/null) || true
	[ -n "$ticket" ] || fail "$endpoint has responded with status $status and no ticket. Check PROXMOX_ENDPOINT."
}

ask "Password"
log_in "password=$(encode "$secret")" "Proxmox VE rejected the password of $user."
case $ticket in
'PVE:!tfa!'*)
	ask "TOTP code"
	case $secret in *:*) ;; *) secret=totp:$(printf '%s' "$secret" | tr -d ' ') ;; esac
	log_in "password=$(encode "$secret")&tfa-challenge=$(encode "$ticket")" \
		"Proxmox VE rejected the code. A code works only once, so wait for the next one, and check the clocks. After eight failures in a row, run on a node: pveum user tfa unlock $user"
	;;
esac
printf '%s\n' "$ticket"
