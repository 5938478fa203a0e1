# A service that runs at one of two sites. Each site is a cluster of its own.
#
#   terraform apply                    the service runs at dc1, its standby at dc2 is stopped
#   terraform apply -var active=dc2    dc1's VM is stopped and verified; then dc2's is started
#
# The VM at dc2 starts only after the fence (proxmox_fence_action) confirms that the VM at dc1
# is stopped and will stay stopped. If dc1 is unreachable, the apply fails at the fence.
# If dc1 is lost, verify by other means that its VM is down, and say so until dc1 is back:
#
#   terraform apply -var active=dc2 -var attestation="On call: the BMCs of dc1 show power off"
#
# When dc1 is back, apply again without the attestation. That stops its VM if it has started.
#
# Nothing here copies data from dc1 to dc2. That is up to the service, such as its database.
#
# The tokens come from the bootstrap script. dc2 runs Proxmox VE 9, which has VM.Replicate.
#
#   dc1: FENCE_VMIDS=101 bootstrap-proxmox-host.sh role seed token fence
#   dc2: STORAGES="local-zfs shared-nfs" EXTRA_GUEST_PRIVS=VM.Replicate bootstrap-proxmox-host.sh role seed token ha

terraform {
  required_providers {
    proxmox = {
      source = "holdfast/proxmox"
    }
  }
}

variable "active" {
  description = "The site that the service runs at."
  type        = string
  default     = "dc1"

  validation {
    condition     = contains(["dc1", "dc2"], var.active)
    error_message = "active must be dc1 or dc2."
  }
}

variable "attestation" {
  description = "Who verified, and how, that the VM at dc1 is down. It counts only if dc1 cannot be reached."
  type        = string
  default     = null
}

variable "sites" {
  description = "The API endpoint, token and CA file of each site, with the keys dc1 and dc2."
  type = map(object({
    endpoint     = string
    token_id     = string
    token_secret = string
    ca_file      = string

    # The site's other nodes, so that the loss of one node does not look like that of the site.
    fallback_endpoints = optional(list(string))
  }))
  sensitive = true
}

# The VM at dc1 is unmanaged: it can be stopped only because its VMID is listed in
# fence_scope.
provider "proxmox" {
  alias        = "dc1"
  endpoint     = var.sites["dc1"].endpoint
  token_id     = var.sites["dc1"].token_id
  token_secret = var.sites["dc1"].token_secret
  ca_file      = var.sites["dc1"].ca_file
  fence_scope  = { vmids = [101] }

  fallback_endpoints = var.sites["dc1"].fallback_endpoints
}

provider "proxmox" {
  alias        = "dc2"
  endpoint     = var.sites["dc2"].endpoint
  token_id     = var.sites["dc2"].token_id
  token_secret = var.sites["dc2"].token_secret
  ca_file      = var.sites["dc2"].ca_file
  vmid_range   = { first = 20000, last = 20099 }
  defaults     = { node = "pve1", storage = "local-zfs", pool = "terraform" }

  fallback_endpoints = var.sites["dc2"].fallback_endpoints
}

# Whether the standby would survive the loss of its node. The replica is a copy inside dc2, and
# says nothing about the data of dc1.
data "proxmox_replication" "erp" {
  provider = proxmox.dc2
  job      = "20001-0"
  max_lag  = "1h"
}

# A check only warns. A precondition would block every plan while a node of dc2 is down.
check "replica" {
  assert {
    condition     = var.active == "dc1" || data.proxmox_replication.erp.ready
    error_message = "The replica at dc2 is not ready: ${jsonencode(data.proxmox_replication.erp.jobs[*].problems)}"
  }
}

resource "proxmox_fence_action" "erp_dc1" {
  count    = var.active == "dc2" ? 1 : 0
  provider = proxmox.dc1

  action          = "vm.stop"
  vmid            = 101
  node            = "pve2"
  foreign         = true
  require_durable = true
  attestation     = var.attestation

  # If the VM at dc1 runs again while dc2 is active, the next apply stops it.
  refence = true

  # Going back to dc1 starts the VM there again, if the fence stopped it.
  unfence_on_destroy = true

  lifecycle {
    # Makes Terraform update erp_dc2 before it destroys the fence, so the VM at
    # dc2 is stopped before the VM at dc1 starts.
    create_before_destroy = true
  }
}

resource "proxmox_vm" "erp_dc2" {
  provider   = proxmox.dc2
  depends_on = [proxmox_fence_action.erp_dc1]

  name     = "erp"
  vmid     = 20001
  template = 9000
  power    = var.active == "dc2" ? "running" : "stopped"

  # On ZFS, the cloud-init drive would delay HA's start on another node by five minutes.
  cloud_init = { drive_storage = "shared-nfs" }

  # The disks are replicated to pve2 of dc2, where HA starts the VM if its node fails. Even right
  # after the failover to dc2, a node failure loses at most five minutes of data.
  replication = { pve2 = { schedule = "*/5" } }
  ha          = {}

  # The failback stops the VM through HA, which cuts its power if it does not shut down in time.
  stop = { force = true, shutdown_timeout = "3m" }
}

# HA does not know where the replicas are. Without this rule it may choose a node that has none.
resource "proxmox_ha_rule" "erp_dc2" {
  provider = proxmox.dc2

  name   = "erp"
  guests = [proxmox_vm.erp_dc2.vmid]
  nodes  = { pve1 = 1, pve2 = 1 }
  strict = true
}

output "fence" {
  description = "The state of the fence at dc1, such as fenced or attested. Null while the service runs at dc1."
  value       = one(proxmox_fence_action.erp_dc1[*].state)
}
