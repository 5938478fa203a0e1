package mapping

import "terraform-provider-proxmox/internal/convert/expr"

var storageContent = same("node_name:node datastore_id:name content_type:content")

// inFiles is the volume that bpg's data source of one file names.
const inFiles expr.Form = `[for volume in $.volumes : volume if basename(volume.id) == $file_name][0]`

// ofStorages is a list of bpg's older data source of storages, which had one for each attribute.
func ofStorages(from, attribute string) Read {
	return read(from, expr.Form("values($.storages)[*]."+attribute))
}

var bpgStorageData = []Type{
	{
		From: "file", To: "proxmox_storage", Role: Data,
		Rows:  rows(storageContent, each(dropped("file_name", "the references name the file, and the plan of a resource that needs it checks that it exists"))),
		Reads: reads("datastore_id:name", read("id", `"${$.name}:${$.content}/${$file_name}"`), read("file_size", inFiles+".size_bytes"), read("file_format", inFiles+".format")),
	},
	{From: "files", To: "proxmox_storage", Role: Data, Rows: rows(storageContent, each(dropped("file_name_regex", filteredInReferences))), Reads: []Read{{
		From: "files", To: `for volume in $.volumes`, Where: []expr.Form{`$file_name_regex == null ? true : can(regex($file_name_regex, basename(volume.id)))`},
		Fields: append(common(fields("volume", "id content_type:content file_format:format file_size:size_bytes vmid")), Field{Name: "file_name", Form: `basename(volume.id)`, Common: true}),
	}}},
	{From: "datastores", To: "proxmox_node", Role: Data, Rows: rows(same("node_name:name"), each(
		block("filters", "", each(dropped("content_types|id", filteredInReferences), manual("target", "compare `storages` of both nodes"))),
	)), Reads: []Read{
		{From: "datastores", To: `for name, storage in $.storages`, Fields: common(append(
			fields("storage", "type content_types active enabled shared space_available:available_bytes"), Field{Name: "id", Form: "name"}, Field{Name: "node_name", Form: "$.name"},
		)), Lacks: []string{"space_total", "space_used", "space_used_fraction"}, Where: []expr.Form{
			`$filters__id == null ? true : name == $filters__id`,
			`$filters__content_types == null ? true : length(setintersection(storage.content_types, $filters__content_types)) > 0`,
		}},
		read("datastore_ids", `keys($.storages)`), ofStorages("types", "type"), ofStorages("content_types", "content_types"), ofStorages("active", "active"),
		ofStorages("enabled", "enabled"), ofStorages("shared", "shared"), ofStorages("space_available", "available_bytes"),
	}},
}
