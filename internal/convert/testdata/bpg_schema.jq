# Writes bpg_schema.txt. Run it in a directory that requires the release of bpg/proxmox to record:
#
#   terraform providers schema -json | jq -r --arg version 0.127.1 -f bpg_schema.jq > bpg_schema.txt

def typeText:
  if type == "string" then .
  elif .[0] == "object" then "object({" + (.[1] | to_entries | map("\(.key)=\(.value | typeText)") | join(",")) + "})"
  else "\(.[0])(\(.[1] | typeText))" end;

def flags: [{r: .required, o: .optional, c: .computed, d: .deprecated, s: .sensitive, w: .write_only} | to_entries[] | select(.value).key] | join("");

def items:
  (.attributes // {} | to_entries[] | {name: .key, flags: (.value | flags), inner: .value.nested_type,
    type: (.value | if .nested_type then "nested-" + .nested_type.nesting_mode else .type | typeText end)}),
  (.block_types // {} | to_entries[] | {name: .key, flags: (if .value.min_items then "r" else "o" end), inner: .value.block,
    type: (.value | "block\(if .nesting_mode == "single" then 1 else .max_items // "" end)")});

def lines($path):
  "  \($path) " + ([items | "\(.name):\(.type):\(.flags)"] | join(" ")),
  (items | select(.inner) | .name as $name | .inner | lines($path + $name + "."));

def types($kind):
  to_entries | map({name: .key, lines: [.value.block | lines(".")]})
  | group_by([(.name | sub("^proxmox_(virtual_environment_)?"; "")), .lines])[]
  | "\($kind) \(map(.name) | join(" "))", .[0].lines[];

"# The schema of bpg/proxmox \($version), written by bpg_schema.jq.",
"# A line without indentation has a kind and the type names that share a schema. Each line below it has a block's path and its items.",
"# An item is name:type:flags. The type blockN is a block that occurs at most N times, and nested-… is a nested attribute.",
"# The flags are (r)equired, (o)ptional, (c)omputed, (d)eprecated, (s)ensitive and (w)rite-only.",
(.provider_schemas[] | ({proxmox: .provider} | types("provider")), (.resource_schemas | types("resource")), (.data_source_schemas | types("data")))
