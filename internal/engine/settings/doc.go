// Package settings implements the tables of settings that drive the resources. Each setting declares once where and
// how PVE stores it, and the schema, plan, refresh and update are derived from that declaration.
//
// A table is a [Group], and each of its rows is a [Setting]. Some names in this package use "line" for a setting or a
// device as it is written in the Terraform configuration. A "slot" is the name of a device, such as scsi0 or net1.
//
// # Inherited and removed settings
//
// A setting that is not configured is inherited from the template or PVE, and is null in plan and state. The provider
// reverts a setting only if it was configured before, which [Applied] records. The setting then returns to the
// earlier value that the guest's [Inheritance] has recorded. [Load] drops the null entries of maps, and
// [Document.Save] puts them back.
//
// A device that the provider adds gets the [ForGuest.Initial] values of the settings that are not configured. They are
// not recorded as applied, so they count as inherited from then on.
//
// # Writes
//
// A configuration key of an existing guest is written only if its meaning changes (meaning.go). A setting whose
// default depends on other settings declares that in [ForGuest.Implied]. A disk's defaults also depend on the type of
// its storage. The plan reads that type, and the private state keeps it for the refresh.
// suites/contract/edits_test.go tests writing and removing every setting.
//
// PVE packs several settings into one property string, such as "virtio,bridge=vmbr0". A write keeps the properties
// that the provider does not know.
//
// # No edit is ignored
//
// The method Same of a [Form] may only equate spellings that PVE treats alike: see also [Satisfies]. If a setting
// matters only at creation, editing it has to force replacement, fail, or warn. The same applies to removing a
// setting whose value PVE keeps ([KeptRemoval]). If a write-only value changes but its version attribute does not,
// the plan warns, provided that PVE or the digest of a seed image reveals the change.
package settings
