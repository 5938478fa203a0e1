package convert

import (
	"slices"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

const repositoryByHand = ": write a proxmox_apt_repository for a standard repository, and a removed block"

// joinRepositories makes one resource of each apt_repository and the standard repository whose index it has.
func (m *module) joinRepositories() {
	for _, res := range m.resources {
		if res.converts() && !res.data && res.typ.From == mapping.FoundRepository.From {
			res.joinRepository()
		}
	}
	for _, res := range m.resources {
		isDisabled := func(stored stateObject) bool { return scalar(stored["status"]) == "0" }
		if res.converts() && res.typ.From == mapping.StandardRepository.From && res.leader == res && len(res.parts) == 0 && slices.ContainsFunc(res.stored(), isDisabled) {
			res.keep("the repository is disabled, and the converted resource would enable it" + repositoryByHand)
		}
	}
}

// joinRepository joins an apt_repository and its standard repository. If it cannot, both stay: alone,
// the standard repository would be enabled.
func (r *resource) joinRepository() {
	standard, index := r.standardRepository()
	if standard == nil {
		r.keep("it names an entry by its position in a file" + repositoryByHand)
		return
	}
	isPair := !standard.settled && standard.leader == standard && len(standard.parts) == 0 && standard.alias == r.alias &&
		(standard.data || !r.hasBehavior()) && !standard.hasBehavior()
	switch {
	case !isPair || r.instancesOf(standard, index) != expr.True || standard.data && r.repetitionText() != standard.repetitionText():
		r.keep("it is not plainly the one switch of " + standard.address() + repositoryByHand)
		standard.keep("it belongs with " + r.address() + ", which stays")
	case standard.data:
		standard.typ, standard.stays, standard.leader, r.parts = &mapping.RepositoryLookup, "", r, []*resource{standard}
	default:
		r.typ, r.stays, r.leader, standard.parts = &mapping.RepositorySwitch, standard.stays, standard, []*resource{r}
	}
}

// standardRepository returns the block whose index an apt_repository has, and the source of its instance's key.
func (r *resource) standardRepository() (standard *resource, key string) {
	index := r.block.Body.Attributes["index"]
	if index == nil {
		return nil, ""
	}
	base, steps := flatten(expr.Unwrap(index.Expr))
	if len(steps) < 2 || steps[len(steps)-1].name != "index" {
		return nil, ""
	}
	source := index.Expr
	if instance := steps[len(steps)-2]; instance.key != nil {
		key = r.file.source(instance.key.Range())
	}
	if kind, repeat := repetitionOf(r.block.Body); kind == "for_each" && rootOf(base) == "each" {
		source, key = repeat.Expr, "each.key"
	}
	for _, variable := range source.Variables() {
		if found := r.module.resourceOf(variable); found != nil && found.typ != nil && found.typ.From == mapping.StandardRepository.From {
			return found, key
		}
	}
	return nil, ""
}
