package mapping

import (
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/convert/expr"
)

// Forms that several rows share.
const (
	negated expr.Form = `!$`
	isFalse expr.Form = `$ == false`
	isOne             = expr.IsOne
	filled  expr.Form = `try(length($), 0) == 0 ? null : $`
	power   expr.Form = `$ ? "running" : "stopped"`
	seconds expr.Form = `"${$}s"`
	words   expr.Form = expr.Provider + `split_list($)`
	hotplug expr.Form = `$ == "0" ? [] : ` + expr.Provider + `split_list($ == "1" ? "network,disk,usb" : $)`
	listed  expr.Form = `[$]`
)

// What other providers write for "not set".
const (
	empty    expr.Expr = `""`
	zero     expr.Expr = "0"
	minusOne expr.Expr = "-1"
)

// DiskBuses has the [Row.Buses] of the disk options that not every bus has.
var DiskBuses = map[string]string{"iothread": "scsi|virtio", "read_only": "scsi|virtio", "ssd": "ide|sata|scsi", "wwn": "ide|sata|scsi", "queues": "scsi"}

func to(from, path string) Row { return Row{From: from, To: path} }

func (r Row) as(form expr.Form) Row { r.Form = form; return r }

func (r Row) by(f func(Source) expr.Expr, with ...string) Row { r.Func, r.With = f, with; return r }

func (r Row) unset(values ...expr.Expr) Row { r.Unset = values; return r }

func (r Row) or(value expr.Expr) Row { r.Default = value; return r }

func (r Row) only(scope Scope) Row { r.Scope = scope; return r }

// ofClone gives a row a default that only a clone needs. The old provider must refresh the argument, and plan the
// default for a guest that has another value: otherwise the switch would change the guests that exist.
func (r Row) ofClone(value expr.Expr) Row { return r.or(value).only(Cloned) }

func (r Row) resets(paths string) Row { r.Resets = paths; return r }

func (r Row) onItsBuses() Row { r.Buses = DiskBuses[r.To]; return r }

func (r Row) when(condition expr.Form) Row { r.If = condition; return r }

func (r Row) recent() Row { r.Recent = true; return r }

func (r Row) early(other Row) Row { r.Early = &other; return r }

func (r Row) implied() Row { r.Implied = true; return r }

func (r Row) ifOmitted(difference string) Row { r.IfOmitted = difference; return r }

func (r Row) doc(text string) Row { r.Doc = text; return r }

func dropped(from, why string) Row { return Row{From: from, Dropped: why} }

func manual(from, advice string) Row { return Row{From: from, Manual: advice} }

// unmanaged is a row for options of an object that this provider neither sets nor removes.
func unmanaged(from string) Row {
	return manual(from, "this provider lacks the option: an existing object keeps its value, and a new one needs it set in Proxmox VE")
}

// differsIf is a row for an argument without a counterpart, which makes a difference if it meets a condition.
func differsIf(from string, condition expr.Form, difference string) Row {
	return Row{From: from, Doc: difference, Func: func(s Source) expr.Expr {
		if s.Fill(condition) != expr.False {
			s.Differs(difference)
		}
		return ""
	}}
}

// computed is a row for an argument that the old provider leaves alone if it is omitted, and this one resets.
func computed(name string, ourDefault expr.Expr) Row {
	return Row{From: name, To: name, OurDefault: ourDefault}
}

// fixed is a row that writes a value which the old type implies.
func fixed(path string, value expr.Expr) Row { return Row{To: path, Default: value} }

// same returns rows for arguments that keep their names. A word "old:new" renames one.
func same(names string) []Row {
	var all []Row
	for word := range strings.FieldsSeq(names) {
		from, path, renamed := strings.Cut(word, ":")
		if !renamed {
			path = from
		}
		all = append(all, to(from, path))
	}
	return all
}

// optional is same for arguments that are unset by one value.
func optional(unset expr.Expr, names string) []Row {
	all := same(names)
	for i := range all {
		all[i] = all[i].unset(unset)
	}
	return all
}

// clearing is same for arguments whose "" removes what a clone inherits.
func clearing(names string) []Row {
	all := optional(empty, names)
	for i := range all {
		all[i].Clears = true
	}
	all[0].Doc = "in a clone, `\"\"` for this or another snippet removes that of the template, as in bpg since 0.117"
	return all
}

// off is same for arguments that the old provider turns off in a clone.
func off(names string) []Row {
	all := same(names)
	for i := range all {
		all[i] = all[i].ofClone(expr.False)
	}
	return all
}

// rows lets single rows and groups be listed together.
func rows(groups ...[]Row) []Row { return slices.Concat(groups...) }

func each(all ...Row) []Row { return all }

func block(from, path string, inner ...[]Row) Row {
	return Row{From: from, To: path, Shape: Single, Rows: rows(inner...)}
}

func slots(from, path string, key expr.Form, inner ...[]Row) Row {
	return Row{From: from, To: path, Shape: Slots, Form: key, Rows: rows(inner...)}
}

func list(from, path string, inner ...[]Row) Row {
	return Row{From: from, To: path, Shape: List, Rows: rows(inner...)}
}

// password returns the rows for a secret that becomes a write-only attribute with a version.
func password(from, path string) []Row {
	version := to(from, path+"_version").unset(empty).by(func(s Source) expr.Expr { return s.Fill(`$ == null || $ == "" ? null : 1`) })
	version.Differs, version.Comment = "a new value takes effect only if you also change "+version.To, "A new secret is only written when this number changes."
	return each(to(from, path).unset(empty), version)
}

// containerPassword maps the password of a container's root.
var containerPassword = Row{
	From: "password", To: "password_wo", Unset: []expr.Expr{empty},
	Differs: "it is only set when a container is created: a new value no longer replaces the container", Comment: "Only a new container gets this password.",
}

// gib converts a size such as "20G", "512M" or 20 to GiB.
func gib(s Source) expr.Expr {
	size := s.Get("")
	if condition, then, otherwise, ok := size.Branches(); ok && otherwise.IsNull() {
		if number, found := then.CutSuffix("G"); found {
			return expr.If(condition, number, expr.Null)
		}
	}
	if number, found := size.CutSuffix("G"); found {
		if _, constant := number.Const(); !constant {
			return number
		}
	}
	return s.Fill(expr.Provider + `gib($)`)
}

// address returns the ipv4 or ipv6 object for an address that may be the name of a method. Only a
// container has the method manual, and can have a gateway beside DHCP.
func address(s Source, value, gateway expr.Expr, methods ...string) expr.Expr {
	function, withGateway := expr.Form("vm_ip"), ""
	if slices.Contains(methods, "manual") {
		function, withGateway = "container_ip", "dhcp"
	}
	text, _ := value.Text()
	isMethod := slices.Contains(methods, text)
	if !gateway.IsNull() && gateway != empty && (value.IsNull() || isMethod && text != withGateway) {
		s.Note("the gateway is dropped: it needs a static address")
	}
	via := s.Fill(`$1 == "" ? null : $1`, gateway)
	switch isStatic := s.Fill(expr.Form(`$1 == null || $1 == "" || $1 == "`+strings.Join(methods, `" || $1 == "`)+`"`), value) == expr.False; {
	case value.IsNull() || value == empty:
		return expr.Null
	case isMethod && text != withGateway:
		return s.Fill(`{ method = $1 }`, value)
	case isMethod && !strings.HasPrefix(string(via), expr.Provider):
		return s.Fill(`{ method = $1, gateway = $2 }`, value, via)
	case isStatic && !strings.HasPrefix(string(via), expr.Provider):
		return s.Fill(`{ address = $1, gateway = $2 }`, value, via)
	}
	return s.Fill(expr.Provider+function+`($1, $2)`, value, gateway)
}

// addressRow maps an address and the argument with its gateway.
func addressRow(from, gateway, path string, methods ...string) Row {
	return to(from, path).by(func(s Source) expr.Expr { return address(s, s.Get(""), s.Get(gateway), methods...) }, gateway).
		doc("`{ address, gateway }`, or `{ method }` for `" + strings.Join(methods, "`, `") + "`")
}

// parsed maps a property string to an object, for which this provider has a function. A word
// "old:new" renames a key.
func parsed(from, path, function, names string) Row {
	return to(from, path).by(func(s Source) expr.Expr {
		text, call := s.Get(""), s.Fill(expr.Form(expr.Provider+function+"($)"))
		if _, folded := call.Const(); folded {
			return call
		}
		var keys, items []string
		var values []expr.Expr
		for i, row := range same(names) {
			keys, values = append(keys, row.From), append(values, text.Property(row.From))
			items = append(items, row.To+" = $"+strconv.Itoa(i+1))
		}
		if reportOtherKeys(s, keys...); !text.HasLiteralKeys() {
			return call
		}
		return s.Fill(expr.Form("{ "+strings.Join(items, ", ")+" }"), values...)
	}).doc("`" + expr.Provider + function + "()` parses it")
}

// otherKeys returns the keys of a property string that are not known, also in its examples.
func otherKeys(s Source, known ...string) string {
	keys := s.Get("").Keys()
	for _, example := range s.Examples() {
		keys = append(keys, example.Keys()...)
	}
	keys = slices.DeleteFunc(keys, func(key string) bool { return slices.Contains(known, key) })
	slices.Sort(keys)
	return strings.Join(slices.Compact(keys), ", ")
}

// reportOtherKeys reports the parts of a property string that no row converts. It quotes no value.
func reportOtherKeys(s Source, known ...string) {
	const converted = ", and only these are converted: "
	if other := otherKeys(s, known...); other != "" {
		s.Manual("it has the key " + other + converted + strings.Join(known, ", "))
	} else if _, constant := s.Get("").Text(); constant && !s.Get("").HasLiteralKeys() {
		s.Manual("it has a value without a key" + converted + strings.Join(known, ", "))
	}
}

func read(from string, form expr.Form) Read { return Read{From: from, To: form} }

// devices maps a reference to the list of network blocks.
func devices(from, usual, others string, more ...Field) Read {
	return Read{From: from, To: `for slot, nic in $.network`, Fields: slices.Concat(common(fields("nic", usual)), fields("nic", others), more)}
}

func common(all []Field) []Field {
	for i := range all {
		all[i].Common = true
	}
	return all
}

// fields returns attributes that are read from a loop variable. A word "old:new" renames one.
func fields(variable, names string) []Field {
	var all []Field
	for _, row := range same(names) {
		all = append(all, Field{Name: row.From, Form: expr.Form(variable + "." + row.To)})
	}
	return all
}

// mac is the field with a network device's MAC address.
func mac(name string) Field { return Field{Name: name, Form: `$.addresses[slot].mac`, Common: true} }

// reads returns references to attributes. A word "old:new" renames one.
func reads(names string, more ...Read) []Read {
	for _, row := range same(names) {
		more = append(more, read(row.From, expr.Form("$."+row.To)))
	}
	return more
}
