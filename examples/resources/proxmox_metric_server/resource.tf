# Example: Send metrics to InfluxDB

variable "influxdb_token" {
  type      = string
  ephemeral = true
}

resource "proxmox_metric_server" "influxdb" {
  name   = "influxdb"
  server = "influxdb.example.com"
  port   = 8086

  influxdb = {
    protocol     = "https"
    organization = "ops"
    bucket       = "proxmox"
    token_wo     = var.influxdb_token
  }
}
