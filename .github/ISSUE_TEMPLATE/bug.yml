name: Bug
description: A plan or an apply fails, or does something else than the documentation says.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: |
        [Troubleshooting](../blob/main/docs/guides/troubleshooting.md) lists known errors.
        If an unmanaged guest or volume was changed, or a secret was shown, [report it privately](../blob/main/SECURITY.md) instead.
  - type: textarea
    id: problem
    attributes:
      label: What happened, and what did you expect?
      description: Include the commands, and the whole error or plan.
    validations:
      required: true
  - type: textarea
    id: configuration
    attributes:
      label: Configuration
      description: The smallest one that shows the problem, with the provider block and without secrets.
      render: hcl
    validations:
      required: true
  - type: input
    id: provider-version
    attributes:
      label: Provider version
      description: From `terraform version`, or `terraform-provider-proxmox -version` for a build of your own.
    validations:
      required: true
  - type: input
    id: cli-version
    attributes:
      label: Terraform or OpenTofu version
      placeholder: Terraform v1.15.5 on linux_amd64
    validations:
      required: true
  - type: input
    id: pve-version
    attributes:
      label: Proxmox VE version and number of nodes
      description: From `pveversion` on a node. For the simulator, write pvelab and its flags.
      placeholder: pve-manager/9.2.11, 3 nodes
    validations:
      required: true
  - type: dropdown
    id: storage
    attributes:
      label: Storage type
      description: Of the disks, volumes and images concerned, from `pvesm status`.
      multiple: true
      options: [No storage is involved, Directory, LVM, LVM-thin, ZFS, Btrfs, Ceph RBD, CephFS, NFS, SMB/CIFS, iSCSI, Proxmox Backup Server, Other]
    validations:
      required: true
  - type: dropdown
    id: credentials
    attributes:
      label: Credentials
      options: [API token with privilege separation, API token without privilege separation, User and password, root@pam and password]
  - type: textarea
    id: log
    attributes:
      label: Debug log
      description: >-
        Repeat the command with `TF_LOG_PROVIDER=debug TF_LOG_PATH=provider.log` and attach the file.
        It has no credentials, but names your hosts and guests: read it first.
        If a task failed, add its log from Proxmox VE.
