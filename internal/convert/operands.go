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

// operationEdits appends the changes to the operands, and to a comparison of a guest's address with "".
// A missing address was empty with Telmate, and is null here.
func (s scope) operationEdits(all []edit, operation *hclsyntax.BinaryOpExpr) []edit {
	before := len(all)
	all = s.edits(s.edits(all, operation.LHS, false), operation.RHS, false)
	address, empty := operation.LHS.Range(), operation.RHS.Range()
	if s.file.source(address) == `""` {
		address, empty = empty, address
	}
	isTest := s.file.source(empty) == `""` && telmateAddress.MatchString(s.file.source(address))
	if isTest && !telmateAddress.MatchString(s.file.apply(address.Start.Byte, address.End.Byte, all[before:])) {
		return append(all, replace(empty, string(expr.Null)))
	}
	return all
}
