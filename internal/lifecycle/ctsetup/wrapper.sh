#!/bin/sh
# Starts a container's init, and runs a setup script once beside it: wrapper.sh UID SECONDS IPV4 SCRIPT
# SECONDS limits the wait for an address, and IPV4 is how many IPv4 addresses it waits for.
# SCRIPT is compressed with gzip, and encoded in base64. If it is "-", the script is in root's authorized_keys.
#
# command.go joins the lines, because an entrypoint has only one. So each command ends with a
# semicolon, a comment has a line of its own, and there is no single quote.

say() {
	echo "terraform-setup: $*" >>"$log";
};

report() {
	ip address add "127.83.$1/32" dev lo 2>>"$log";
	exit;
};

is_settled() {
	case $(readlink -f /sbin/init) in
	*/systemd) case $(systemctl is-system-running) in running | degraded) true ;; *) false ;; esac ;;
	*) ! pidof openrc rc rcS ;;
	esac;
};

# Waits while the system starts or stops. An init that runs programs in turn seems idle between two.
await_init() {
	until is_settled && sleep 1 && is_settled; do
		sleep 1;
	done;
};

has_addresses() {
	[ -n "$(ip -o address show scope global)" ] && [ "$(ip -4 -o address show scope global | wc -l)" -ge "$1" ];
};

# Exports the lines NAME=value of a file as a login does: without the quotes around a value, and without expansion.
export_file() {
	[ -f "$1" ] || return;
	quote="[\"$(printf "\\047")]";
	while read -r line || [ -n "$line" ]; do
		line=${line#export };
		case ${line%%=*} in "$line" | "" | [0-9]* | *[!A-Za-z0-9_]*) continue ;; esac;
		value=${line#*=};
		value=${value%%#*};
		# shellcheck disable=SC2295 # The variable is a pattern.
		case $value in $quote*) value=${value#?}; value=${value%$quote*} ;; esac;
		export "${line%%=*}=$value";
	done <"$1";
};

# Gives this shell what sshd gives a command of root. The variables of LXC stay: clear and tput fail without TERM.
log_in() {
	trap - HUP INT QUIT;
	cd /root || cd /;
	# logname reads this.
	printf 0 >/proc/self/loginuid;
	while IFS=: read -r name _ _ _ _ _ login_shell; do
		[ "$name" != root ] || break;
	done </etc/passwd;
	export USER=root LOGNAME=root SHELL="${login_shell:-/bin/sh}";
	export_file /etc/environment;
	case :$PATH: in *:/usr/bin:*) ;; *) PATH=$PATH:$path ;; esac;
	if [ -z "$LANG" ]; then
		export_file /etc/default/locale;
		[ "$(locale charmap)" = UTF-8 ] || export LANG=C.UTF-8;
	fi;
};

# Prints a program that starts the script in a session of its own, and writes its exit status to descriptor 9.
launcher() {
	read -r first <"$file";
	# shellcheck disable=SC2086 # The first word is the interpreter.
	case $first in "#!"*) shell=; set -- ${first#??} ;; *) shell=/bin/sh; set -- $shell ;; esac;
	[ -x "$1" ] || say "the container has no interpreter $1, which the first line of the script names";
	echo "SHELL=\"$SHELL\"";
	echo "(read -r pid _ </proc/self/stat; echo \$pid >$run/pid; exec $(command -v setsid) $shell $file </dev/null 3>&- 9>&-)";
	echo "echo \$? >&9";
};

# Runs a command through the one program of BusyBox that restores SIGPIPE for any command.
through_tar() {
	busybox tar -c -C "$run" launcher | SHELL=/bin/sh busybox tar -x --to-command="$1";
};

# The systemd unit of a container ignores SIGPIPE, and a shell cannot restore a signal that was ignored at its start.
with_default_signals() {
	if env --default-signal true 2>/dev/null; then
		env --default-signal "$@";
	elif through_tar true 2>/dev/null; then
		# Without exec, the shell of BusyBox leaves SIGQUIT ignored.
		through_tar "exec $*";
	else
		"$@";
	fi;
};

# Without a terminal, nobody else resumes a script that has sent itself SIGSTOP.
keep_running() {
	while sleep 5 && read -r pid <"$run/pid"; do
		kill -CONT "$pid" || return;
	done;
};

# What the script has mounted in its directory is not deleted.
remove_script() {
	rm -f "$file";
	grep -q " ${directory}[ /]" /proc/mounts || rm -rf "$directory";
};

# Prints the script that private.go has put into the comment of a key, and removes that key.
take_private_script() {
	keys=~root/.ssh/authorized_keys;
	tag=" terraform-setup-script:";
	line=$(grep "$tag" "$keys") || return;
	others=$(grep -v "$tag" "$keys");
	printf "%s\n" "$others" >"$keys" && printf %s "${line#*"$tag"}";
};

# Runs the script with its output on descriptor 8, and reports its exit status.
run_script() {
	# Init sends this signal in a shutdown, which leaves the script without a result. The script may send it too.
	trap "remove_script; sleep 3; is_settled || exit" TERM;
	say "running the script";
	keep_running &
	status=$(log_in; launcher >"$run/launcher" && with_default_signals /bin/sh "$run/launcher" 9>&1 >&8 2>&8 8>&-);
	# A script that kills its parent has no status. SSH reports 255 then.
	status=${status:-255};
	remove_script;

	# A script that has begun a shutdown has no result: init ends this process first.
	await_init;
	say "the script exited with status $status";
	echo "$status" >"$run/status";
	report "69.$status";
};

main() {
	# Init hangs up the console when it takes over.
	trap "" HUP INT QUIT;
	path=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin;
	export PATH=$path HOME=/root;
	# No mount point hides this directory, or brings it along from another root volume.
	runs=/.terraform-setup;
	run=$runs/$1;
	directory=$runs/work;
	# The name is in no command line but the script's, so pgrep -f finds only that.
	file=$directory/setup-$$;
	log=/var/log/terraform-setup.log;

	remove_script;
	# The key goes first, so that no failure leaves it, and also if the configuration has another script by now.
	packed=$(take_private_script);
	[ "$4" = - ] || packed=$4;
	if [ -d "$run" ]; then
		await_init;
		read -r status <"$run/status" && report "69.$status";
		say "the container was stopped or rebooted before the script ended";
		report 70.1;
	fi;

	umask 022;
	mkdir -p /var/log $runs;
	rm -f $log;
	(umask 077 && say "waiting for init");
	await_init;
	if ! command -v ip; then
		say "the script was not run, because the container lacks the program ip";
		poweroff;
		exit;
	fi;
	if [ -z "$packed" ]; then
		say "the script was not run, because it is not in authorized_keys";
		report 70.3;
	fi;
	seconds=$2;
	[ "$seconds" = 0 ] || say "waiting for an address";
	while [ "$seconds" -gt 0 ] && ! has_addresses "$3"; do
		seconds=$((seconds - 1));
		sleep 1;
	done;

	if ! (mkdir $directory && umask 077 && printf %s "$packed" | base64 -d | gzip -d >"$file" && chmod 700 "$file" && mkdir "$run") 2>>$log; then
		remove_script;
		say "the script was not run, because it could not be unpacked";
		report 70.2;
	fi;
	sync "$run" $runs;
	# The output passes through a pipe, because opening /dev/stderr would truncate a file. A daemon may keep that pipe
	# open, so the result is reported before it ends.
	run_script 8>&1 >/dev/null | (trap "" TERM && exec cat >>$log);
};

# A shell ignores SIGINT and SIGQUIT for good in a command that ends with &. So main goes into the background by
# killing the subshell that waits for it.
{
	(
		read -r waiting _ </proc/self/stat;
		(kill -KILL "$waiting" && main "$@");
		exit;
	);
} </dev/null >/dev/null 2>&1;
exec /sbin/init;
