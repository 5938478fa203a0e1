# Everything here needs Go, git, make and a POSIX shell; make mutants also needs Bash.
# TF_CLI=tofu (or terraform, or a path) chooses the CLI; see scripts/terraform-cli.sh.

VERSION := $(shell git describe --tags --always --dirty 2>/dev/null || echo dev)
LDFLAGS := -s -w -X main.version=$(VERSION)
TOOL    := go tool -modfile=tools/go.mod

# All targets compile with the same flags, and so share Go's build cache. Only the race detector needs cgo.
export GOFLAGS     := $(shell scripts/go-flags.sh)
export CGO_ENABLED := $(if $(filter -race,$(TESTFLAGS) $(GOFLAGS)),1,0)

# What the test targets run: PKG narrows the packages, ACC_RUN the acceptance
# tests, TESTFLAGS is passed to go test.
PKG       ?= ./...
ACC_RUN   ?= ^TestAcc[A-Z]
TESTFLAGS ?=

# The timeout for one package's tests, and so the bound of every wait in them. It is meant to catch
# hangs: on the lab, the slowest package takes a third of it on a busy machine.
TIMEOUT ?= $(if $(PROXMOX_ENDPOINT)$(filter bench-cli,$(MAKECMDGOALS)),6h,45m)

.DEFAULT_GOAL := help

.PHONY: help
help: ## List the targets
	@sed -n 's/^\([a-z-]*\):[^#]*## \(.*\)/\1	\2/p' $(firstword $(MAKEFILE_LIST)) | \
		while IFS='	' read -r target text; do printf '  %-16s %s\n' "$$target" "$$text"; done

.PHONY: build
build: ## Build the provider, the lab and the converter into bin/
	go build -ldflags '$(LDFLAGS)' -o bin/ . ./cmd/pvelab ./cmd/pveconvert

.PHONY: install
install: ## Install the provider where init finds it, and the lab and the converter into Go's bin directory
	@scripts/install.sh install

.PHONY: uninstall
uninstall: ## Remove what make install has installed, with all its versions of the provider
	@scripts/install.sh uninstall

.PHONY: demo
demo: build ## Create VMs on the embedded lab, correct drift, and destroy them
	scripts/with-cli.sh go run ./internal/suites/live -demo

# Compiler, tests and CLIs are short-lived, so less garbage collection saves CPU time. Tests wait much
# for the lab, so more of them run at once than there are cores. Neither changes what is compiled.
GO_TEST := GOGC=400 go test -vet=off -timeout $(TIMEOUT)
AT_ONCE := -p $$(($$(getconf _NPROCESSORS_ONLN) + 2)) -parallel 4

# Each suite links the whole provider, so only two of them run by default. .ci/run adds the others.
ALL_BUT_SUITES = $(shell go list -e -find ./... | grep -v /internal/suites/)
# The slowest packages start first, or one of them would end the run alone on one core.
SLOWEST        = ./internal/resources/vm ./internal/resources/container ./internal/engine/guests
TEST_PKG       = $(if $(filter ./...,$(PKG)),$(SLOWEST) $(ALL_BUT_SUITES) ./internal/suites/contract ./internal/suites/tree,$(PKG))

# Several packages are linked and tested at once, so further threads in each would only spin.
.PHONY: test
test: ## Run the short tests, which cover every resource; .ci/run and .ci/full have the others
	@TF_ACC= GOMAXPROCS=1 $(GO_TEST) -short $(AT_ONCE) $(TESTFLAGS) $(TEST_PKG)

# A real node gets one package at a time, and REAL_PARALLEL of its tests at once.
REAL_PARALLEL ?= 2
ACC_AT_ONCE    = $(if $(PROXMOX_ENDPOINT),-p 1 -parallel $(REAL_PARALLEL),$(AT_ONCE))

# Only packages with acceptance tests are linked.
ACC_PKG = $(if $(filter ./...,$(PKG)),$(sort $(dir $(shell find . -name '*_test.go' -exec grep -l '^func TestAcc[A-Z]' {} +))),$(PKG))

.PHONY: acc
acc: ## Run the acceptance tests with a real CLI, on the lab or on PROXMOX_ENDPOINT
	TF_ACC=1 scripts/with-cli.sh env $(GO_TEST) -count=1 $(ACC_AT_ONCE) -run '$(value ACC_RUN)' $(TESTFLAGS) $(ACC_PKG)

.PHONY: mutants
mutants: ## Plant faults in a build of the provider, and fail unless the tests notice each (MUTANTS=regexp)
	.ci/full mutants

# REAL_CHAOS is how many seconds the random faults last. With REAL_NODES=3, nodes of a cluster are also
# powered off, disconnected and frozen, by the commands that internal/suites/README.md describes.
REAL_CHAOS ?= 300
REAL_NODES ?= 1

.PHONY: real
real: ## Run the acceptance tests, and applies under random faults, on the node or cluster of PROXMOX_ENDPOINT
	@[ -n "$$PROXMOX_ENDPOINT" ] || { echo "PROXMOX_ENDPOINT is not set: see internal/suites/README.md"; exit 1; }
	@echo "The tests of backups need sendmail on the node: install postfix there if /usr/sbin/sendmail is missing."
	@echo "Running one package at a time, and $(REAL_PARALLEL) of its tests at once: REAL_PARALLEL sets that number."
	CHAOS_SECONDS=$(REAL_CHAOS) REAL_NODES=$(REAL_NODES) $(MAKE) --no-print-directory acc

.PHONY: live-test
live-test: build ## Check whether the node of PROXMOX_ENDPOINT has what the provider needs; change nothing
	scripts/with-cli.sh go run ./internal/suites/live

.PHONY: lifecycle-test
lifecycle-test: build ## The same, then create, change and destroy a VM there, and check that an unmanaged VM of the same name is untouched
	scripts/with-cli.sh go run ./internal/suites/live -lifecycle

.PHONY: cover
cover: ## Print each package's coverage by the tests that need no CLI
	scripts/cover.sh $(if $(filter ./...,$(PKG)),./internal/...,$(PKG))

.PHONY: lint
lint: ## Check style and the layering of imports
	$(TOOL) golangci-lint run --allow-serial-runners $(PKG)

.PHONY: fmt
fmt: ## Format the Go code
	$(TOOL) golangci-lint fmt

.PHONY: docs
docs: ## Generate docs/ from schema, templates/ and examples/ (no CLI is needed)
	$(GO_TEST) ./internal/resources/vm ./internal/resources/container -run '^TestGuide$$' -update
	scripts/docs.sh

.PHONY: docs-check
docs-check: ## Fail if docs/ is out of date, or if a link of any page is broken
	@rm -rf bin/docs
	scripts/docs.sh bin/docs
	diff -ru docs bin/docs

# BENCH narrows the rows or the benchmarks, as -run and -bench of go test do.
BENCH ?= .

.PHONY: bench
bench: ## Print the requests, CPU time and memory of every type, beside its fewest calls (BENCH=user for some rows)
	cd internal/suites/bench && go test -timeout $(TIMEOUT) -run 'TestCosts/$(value BENCH)' -report

.PHONY: bench-cli
bench-cli: ## Time VMs with a real CLI against a bare loop (VMS=100 for one size, BESIDE=revision to compare)
	scripts/with-cli.sh go test -timeout $(TIMEOUT) -run '^$$' -bench '$(BENCH)' -benchtime 1x ./internal/suites/bench

.PHONY: set-owner
set-owner: ## Set the GitHub account in the provider's address and in all links (OWNER=name)
	scripts/set-owner.sh "$$OWNER"

.PHONY: release
release: ## Tag a release, with links that work in the registries; push nothing (TAG=v1.0.0)
	scripts/release.sh "$$TAG"

.PHONY: add-release
add-release: ## Record a release for the test of releases (REV=v1.0.0; needs Terraform 1.14 or newer)
	scripts/add-release.sh $(REV)

.PHONY: clean
clean: ## Remove build results
	rm -rf bin dist
