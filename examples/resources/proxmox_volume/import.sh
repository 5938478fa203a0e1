# By the volume's id.
terraform import proxmox_volume.data local-lvm:vm-20001-disk-0

# A disk of a stopped, unmanaged VM in vmid_range, such as a data VM kept for another provider.
# The next apply marks and protects that VM. Import each of its disks as a volume of its own.
terraform import proxmox_volume.data adopt:local-lvm:vm-20001-disk-0
