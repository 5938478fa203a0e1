// Package seed builds NoCloud seeds: images that cloud-init reads when a guest boots. It validates
// the contents and writes the image, and depends on neither Terraform nor Proxmox VE.
//
// It lays out the image itself, because kdomanski/iso9660 writes the current time into an image, and has no
// Joliet names. A seed's bytes must depend only on its inputs, and Windows needs those names. The lab and
// the tests read the images with that library, as an independent check.
package seed
