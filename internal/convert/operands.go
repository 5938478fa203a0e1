package convert

import (
	"regexp"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/expr"
)

// argumentEdits appends the changes to the references in the arguments of a call.
func (s scope) argumentEdits(all []edit, call *hclsyntax.FunctionCallExpr) []edit {
	followed := passesOn(call) || call.Name == "length" || call.Name == "keys"
	for i, argument := range call.Args {
		inner := s
		switch {
		case call.Name == "length":
			inner.counted = argument
		case call.Name == "can":
			inner.hasFallback = true
		case call.Name == "try" && i < len(call.Args)-1:
			base, _ := flatten(argument)
			isNullAnyway := rootOf(base) != "" && s.file.source(call.Args[i+1].Range()) == string(expr.Null)
			inner.hasFallback = !isNullAnyway
		}
		all = inner.edits(all, argument, followed)
	}
	return all
}

var telmateAddress = regexp.MustCompile(`\.(default_ipv[46]_address|ssh_host)$`)

// emptyAddressEdits appends the change to a comparison of a guest's address with "". A missing
// address was empty with Telmate, and is null here.
func (s scope) emptyAddressEdits(all []edit, comparison *hclsyntax.BinaryOpExpr) []edit {
	address, empty := comparison.LHS, comparison.RHS
	if s.file.source(address.Range()) == `""` {
		address, empty = empty, address
	}
	isTest := s.file.source(empty.Range()) == `""` && telmateAddress.MatchString(s.file.source(address.Range()))
	if isTest && !telmateAddress.MatchString(string(s.text(address))) {
		return append(all, replace(empty.Range(), string(expr.Null)))
	}
	return all
}
