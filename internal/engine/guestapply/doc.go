// Package guestapply has the steps with which VMs, containers and templates are created, updated and destroyed.
// It carries out a plan's decision, and never sees the configuration.
package guestapply
