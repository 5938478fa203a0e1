# Applies a change of the seed's SSH keys, which cloud-init installs only once for each instance id, and never removes.
# It runs at each boot before the SSH server starts, with cloud-init's interpreter, which may be Python 3.6.
import glob
import json
import os
import pwd
import re

from cloudinit import ssh_util, stages, util
from cloudinit.distros import ug_util

init = stages.Init()
wanted = list(init.fetch(existing="trust").get_public_ssh_keys() or [])
# The record has the keys of the last boot. Only they are removed, and they are not added a second time.
record = os.path.join(init.paths.get_cpath("data"), "seed-ssh-keys.json")


def config_of(instance):
    own = [util.read_conf(os.path.join(instance, name)) for name in ("cloud-config.txt", "vendor-cloud-config.txt")]
    return util.mergemanydict(own + [util.read_conf_with_confd("/etc/cloud/cloud.cfg")])


def users_of(config):
    users = ug_util.normalize_users_groups(config, init.distro)[0]
    return users, ug_util.extract_default(users)[0]


def is_set_up(instance):
    return os.path.exists(os.path.join(instance, "sem", "config_ssh"))


def existing(names):
    return set(names) & {account.pw_name for account in pwd.getpwall()}


def encoded(keys):
    """Returns the keys without their types, options and comments."""
    return set(re.findall(r"\bAAAA[A-Za-z0-9+/=]+", str(keys)))


def remove(keys, user):
    name = ssh_util.extract_authorized_keys(user)[0]
    if not os.path.exists(name):
        return
    with open(name, "rb") as file:
        lines = file.readlines()
    kept = [line for line in lines if not keys & encoded(line.decode("latin-1"))]
    if kept != lines:
        util.write_file(name, b"".join(kept), preserve_mode=True)


def follow(former):
    current = init.paths.get_ipath_cur()
    config = config_of(current)
    users, default = users_of(config)
    removed = encoded(former) - encoded(wanted) - encoded(config.get("ssh_authorized_keys"))
    # cloud-init has given the keys to root, and to the default user of each instance.
    instances = filter(is_set_up, glob.glob(os.path.join(init.paths.get_cpath(), "instances", "*")))
    for user in existing(["root"] + [users_of(config_of(each))[1] for each in instances]):
        keys = removed - encoded(users.get(user, {}).get("ssh_authorized_keys"))
        if keys:
            remove(keys, user)

    # A new instance gets its keys from cloud-init, later in this boot.
    added = [key for key in wanted if key not in former]
    if added and is_set_up(current) and util.get_cfg_option_bool(config, "allow_public_ssh_keys", True):
        for user in existing([default, "root"]):
            if user != "root" or not util.get_cfg_option_bool(config, "disable_root", True):
                ssh_util.setup_user_keys(added, user)


try:
    with open(record) as file:
        recorded = json.load(file)
except (OSError, ValueError):
    recorded = None
if recorded != wanted:
    follow(FIRST_KEYS if recorded is None else recorded)
    util.write_file(record, json.dumps(wanted))
