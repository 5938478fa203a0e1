// Package settings implements the tables that drive the resources. Each setting declares once where
// and how PVE stores it; schema, plan, refresh and update follow from that.
//
// A row of such a table is a [Setting].
//
// # Inherited and removed settings
//
// A setting that is not configured is inherited from the template or PVE, and is null in plan and
// state. It is reverted only if it was configured before, which [Applied] records, and returns to the
// value in the guest's [Inheritance]. [Load] drops the null entries of maps, and [Document.Save] puts
// them back.
//
// # Writes
//
// A key of an existing guest is written only if its meaning changes (meaning.go). A row whose default
// depends on other settings declares that in [ForGuest.Implied]. For a disk, those include the type of
// its storage, which the plan reads and the private state keeps for the refresh.
// suites/contract/edits_test.go tests writes and removals for every row.
//
// PVE packs several settings into one property string, such as "virtio,bridge=vmbr0". A write keeps the
// properties that the provider does not know.
//
// # No edit is ignored
//
// The method Same of a [Form] is only for spellings that PVE treats alike: see also [Satisfies]. If a
// setting matters only at creation, editing it has to force replacement, fail, or warn. So does
// removing a setting that PVE keeps ([KeptRemoval]). A write-only value that changes without its
// version gets a warning where PVE or a seed's digest shows the change.
package settings
