"""Waits for cloud-init, generalizes the guest, and tells the provider the outcome.

It runs in the guest, with the Python of cloud-init (3.6 or newer). Its arguments are the
instance id, and name=sectors for each outcome. See signal.go for how the outcome is told.
"""

import glob
import json
import mmap
import os
import re
import shutil
import subprocess
import sys
import time

SECTOR = 2048
RESULT = "/run/cloud-init/result.json"
# The stamp has the id of the first boot, and outlives "cloud-init clean".
STAMP = "/var/lib/terraform-proxmox-" + sys.argv[1]
# This exists once cloud-init has succeeded. An upgrade of packages may restart this program.
SUCCEEDED = "/run/terraform-proxmox-succeeded"
SYSTEMD = os.path.isdir("/run/systemd/system")
SECTORS = {name: int(count) for name, count in (word.split("=") for word in sys.argv[2:])}

# cloud-init reports success after these, although it has skipped user data.
SKIPPED = re.compile(
    r"\[(WARNING|ERROR)\]: (Failed loading yaml blob|Unhandled (non-multipart|unknown content-type)"
    r"|Ignoring jinja template|Could not render jinja|Failed at merging in(?!.*empty cloud config$)"
    r"|Boothooks (script|unknown error)|Failed calling handler|Failed at registering"
    r"|No content could be loaded|No path provided to write)"
)

# The image's own configuration may list a module that cloud-init no longer has, which is harmless.
NO_MODULE = re.compile(r"\[(WARNING|ERROR)\]: Could not find module named cc_(?P<name>\S+)")
MODULE_LISTS = re.compile(r"^cloud_\w+_modules:.*\n(?:[- ].*\n)*", re.MULTILINE)

# Nor is it an error to cloud-init if the lists of packages cannot be downloaded.
NO_PACKAGES = re.compile(r"\[(WARNING|ERROR)\]: Failed to update package using")

# In cloud-init's output, the cause of a failure comes before the first of these lines.
FAILURE = re.compile(r"\[(WARNING|ERROR)\]: (Failed to run|Running module .* failed)")

# The rest of the output: banners, tables of addresses, and ssh-keygen's fingerprints and randomart.
NOISE = re.compile(
    r"Cloud-init v\. |ci-info: |Generating public/private |Your (identification|public key) has been saved"
    r"|The key fingerprint is|The key's randomart|SHA256:\S{43} |\+[-\[].{15}[-\]]\+$|\|.{17}\|$|\s*$"
)

# What identifies a machine. Each clone creates its own at its first boot.
IDENTITY = [
    "/etc/ssh/ssh_host_*",
    "/var/lib/dbus/machine-id",
    "/var/lib/systemd/random-seed",
    "/var/lib/seedrng/*",
    "/var/lib/misc/random-seed",
    "/var/lib/zypp/AnonymousUniqueId",
    "/var/lib/systemd/credential.secret",
    "/var/lib/NetworkManager/secret_key",
    "/var/lib/NetworkManager/*.lease",
    "/var/lib/dhcp/*.leases",
    "/var/lib/dhclient/*",
    "/var/lib/dhcpcd/*",
    "/etc/dhcpcd.duid",
    "/var/lib/wicked/*.xml",
    "/etc/netplan/50-cloud-init.yaml",
    "/etc/network/interfaces.d/50-cloud-init*",
    "/etc/NetworkManager/system-connections/cloud-init-*",
    "/etc/systemd/network/10-cloud-init-*",
    "/etc/udev/rules.d/70-persistent-net.rules",
    "/etc/udev/rules.d/85-persistent-net-cloud-init.rules",
]

# Network configuration that only its first line shows to be cloud-init's.
INTERFACES = "/etc/network/interfaces"
NETWORK = [INTERFACES, "/etc/sysconfig/network*/ifcfg-*", "/etc/sysconfig/network*/*route*-*"]
GENERATED = re.compile(r"# (Created by cloud-init|This file is generated from information provided by)")


def read(path):
    with open(path, errors="replace") as file:
        return file.read()


def write(path, text):
    with open(path, "w") as file:
        file.write(text)


def follow(path):
    """Returns a function that reads a file, even after "cloud-init clean" in the user data has deleted it."""
    try:
        file = open(path, errors="replace")
    except OSError:
        return lambda: ""

    def content():
        file.seek(0)
        return file.read()

    return content


log = follow("/var/log/cloud-init.log")
output = follow("/var/log/cloud-init-output.log")
user_config = follow("/var/lib/cloud/instance/cloud-config.txt")


def this_boot(text):
    return text.split("running 'init-local'")[-1].splitlines()


def logged(pattern):
    return [line for line in this_boot(log()) if pattern.search(line)]


def await_errors():
    while True:
        ended = "finish: modules-final: " in log().split("running 'init")[-1]
        try:
            return json.loads(read(RESULT))["v1"]["errors"]
        except (OSError, ValueError):
            if ended:
                return ['cloud-init ended without a result, as it does after "cloud-init clean" in the user data']
            time.sleep(1)


def missing_modules():
    """Returns the warnings about modules that the user data lists, and cloud-init does not have."""
    lists = "".join(MODULE_LISTS.findall(user_config())).replace("-", "_")
    listed = re.findall(r"(?:cc_)?(\w+)", lists)
    return [line for line in logged(NO_MODULE) if NO_MODULE.search(line).group("name") in listed]


def judge():
    """Returns the outcome of cloud-init, and the lines that explain a failure."""
    boot = read("/proc/sys/kernel/random/boot_id")
    if not os.path.exists(STAMP):
        write(STAMP + ".new", boot)
        os.rename(STAMP + ".new", STAMP)
        os.sync()
    if read(STAMP) != boot:
        return "rebooted", ["the guest has booted a second time"]
    if os.path.exists(SUCCEEDED):
        return "success", []
    errors = [str(error) for error in await_errors()]
    for outcome, module in ("packages", "package.update.upgrade.install"), ("script", "scripts.user"):
        if any(re.search(module, error) for error in errors):
            return outcome, errors
    if errors:
        return "module", errors
    for outcome, lines in ("packages", logged(NO_PACKAGES)), ("skipped", logged(SKIPPED) + missing_modules()):
        if lines:
            return outcome, lines
    write(SUCCEEDED, "")
    return "success", []


def stop_writers():
    """Stops what would write the identity again: upgrades of packages, and the seed's service."""
    if not SYSTEMD:
        # OpenRC saves a random seed when it stops these at shutdown. "zap" makes it forget that they run.
        for service in ("seedrng", "urandom") if shutil.which("rc-service") else ():
            subprocess.call(["rc-service", service, "zap"])
        return
    for unit in "apt-daily*.timer", "dnf-automatic*.timer", "systemd-random-seed.service":
        subprocess.call(["systemctl", "stop", unit])
    upgrades = ["systemctl", "list-units", "--no-legend", "--state=activating", "apt-daily*", "dnf-automatic*"]
    while subprocess.check_output(upgrades).strip():
        time.sleep(2)


def forget_instance():
    # "cloud-init clean" would also delete the scripts that the user data has installed for clones.
    scripts, kept = "/var/lib/cloud/scripts", "/var/lib/cloud-scripts"
    if not os.path.exists(kept):
        os.makedirs(scripts, exist_ok=True)
        shutil.move(scripts, kept)
    subprocess.check_call(["cloud-init", "clean", "--logs"])
    shutil.move(kept, scripts)


def files(patterns):
    found = [path for pattern in patterns for path in glob.glob(pattern)]
    return [path for path in found if os.path.isfile(path) and not os.path.islink(path)]


def forget_identity():
    generated = [path for path in files(NETWORK) if GENERATED.match(read(path))]
    for path in set(files(IDENTITY) + generated):
        os.remove(path)
    if INTERFACES in generated:
        write(INTERFACES, "auto lo\niface lo inet loopback\n")  # The network's service fails without it.
    if " /etc/machine-id " in read("/proc/mounts"):
        subprocess.check_call(["umount", "/etc/machine-id"])
    if SYSTEMD:
        write("/etc/machine-id", "")  # systemd fills an empty file, but needs it to exist.
    elif os.path.exists("/etc/machine-id"):
        os.remove("/etc/machine-id")
    os.sync()


def output_before_failure():
    lines = [line for line in this_boot(output())[1:] if not NOISE.match(line)]
    end = next((i for i, line in enumerate(lines) if FAILURE.search(line)), len(lines))
    return lines[:end][-12:]


def show(lines):
    """Shows a failure above the login prompt, where it is seen whenever a console is opened."""
    lines = output_before_failure() + lines
    with open("/etc/issue", "a", errors="replace") as issue:
        issue.write("\n".join(["Customization failed:"] + lines + ["", ""]).replace("\\", "\\\\"))
    subprocess.call("agetty --reload", shell=True)


def signal(outcome):
    """Reads the seed until it is ejected. Returns whether it was still there at first."""
    device = subprocess.check_output(["findfs", "LABEL=cidata"]).decode().strip()
    seed = os.open(device, os.O_RDONLY | os.O_DIRECT)
    aligned = mmap.mmap(-1, SECTORS[outcome] * SECTOR)
    reads = 0
    try:
        while os.lseek(seed, 0, os.SEEK_SET) == 0 and os.readv(seed, [aligned]) == len(aligned):
            reads += 1
            time.sleep(0.05)
    except OSError:
        pass
    return reads > 0


def main():
    outcome, lines = judge()
    if outcome == "success":
        try:
            time.sleep(2)  # cloud-init writes its result just before it exits.
            stop_writers()
            forget_instance()
            forget_identity()
        except (OSError, subprocess.SubprocessError) as error:
            outcome, lines = "generalize", [str(error)]
    if outcome != "success":
        try:
            show(lines)
        except OSError:  # The disk may be full.
            pass
    if signal(outcome) and outcome == "success":
        os.remove(STAMP)
        forget_identity()  # The signal may have lasted for hours, and a lease is renewed.
        subprocess.call(["poweroff"])


main()
