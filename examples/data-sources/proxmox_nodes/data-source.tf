# Example: Create one VM on each node

data "proxmox_nodes" "all" {}

# All nodes, online or not: a list of online nodes would destroy the VM of a node that is down.
resource "proxmox_vm" "worker" {
  for_each = toset(keys(data.proxmox_nodes.all.nodes))

  name     = "worker-${each.key}"
  node     = each.key
  template = 9000
}

# The node that serves the provider's requests.
output "api_node" {
  value = one([for name, node in data.proxmox_nodes.all.nodes : name if node.answers_api == true])
}
