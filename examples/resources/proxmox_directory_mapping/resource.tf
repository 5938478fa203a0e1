# Example: Map a directory on several nodes

resource "proxmox_directory_mapping" "media" {
  name = "media"

  directories = [
    { node = "pve1", path = "/srv/media" },
    { node = "pve2", path = "/srv/media" },
  ]
}
