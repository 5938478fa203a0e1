// Package seed builds NoCloud seeds: images that cloud-init reads when a guest boots. It validates
// the contents and writes the image, and depends on neither Terraform nor Proxmox VE.
package seed
