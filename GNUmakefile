# Everything here needs Go, git, make and a POSIX shell, and nothing else.
# TF_CLI=tofu (or terraform, or a path) chooses the CLI; see scripts/terraform-cli.sh.

VERSION := $(shell git describe --tags --always --dirty 2>/dev/null || echo dev)
LDFLAGS := -s -w -X main.version=$(VERSION)
TOOL    := go tool -modfile=tools/go.mod

# What the test targets run: PKG narrows the packages, ACC_RUN the acceptance
# tests, TESTFLAGS goes to go test as it is.
PKG       ?= ./...
ACC_RUN   ?= ^TestAcc
TESTFLAGS ?=

# How long one package's tests may take: it ends what hangs, not what is slow.
TIMEOUT ?= 3h

.DEFAULT_GOAL := help

.PHONY: help
help: ## List the targets
	@sed -n 's/^\([a-z-]*\):[^#]*## \(.*\)/\1	\2/p' $(firstword $(MAKEFILE_LIST)) | \
		while IFS='	' read -r target text; do printf '  %-16s %s\n' "$$target" "$$text"; done

.PHONY: build
build: ## Build the provider and the lab into bin/
	go build -ldflags '$(LDFLAGS)' -o bin/ . ./cmd/pvelab

.PHONY: install
install: build ## Install both into Go's bin folder and say how to use them
	go install -ldflags '$(LDFLAGS)' . ./cmd/pvelab
	@scripts/dev-overrides.sh

.PHONY: demo
demo: build ## Apply, change by hand, put back and destroy VMs on the embedded lab
	scripts/with-cli.sh go run ./internal/live -demo

.PHONY: test
test: ## Run all tests: unit, then acceptance, which run even where the first have failed
	$(call each,unit acc)

# each makes some targets, the next one even where one has failed, and fails then.
define each
@failed=; for target in $(1); do $(MAKE) --no-print-directory $$target || failed="$$failed $$target"; done; \
[ -z "$$failed" ] || { echo "failed:$$failed"; exit 1; }
endef

# Compiler, tests and CLIs live for seconds: collecting garbage seldom spares CPU time.
unit acc: export GOGC ?= 400

# Many wait for the lab or a clock most of their time: eight at once keep a core busy.
.PHONY: unit
unit: ## Run the tests that need no CLI
	TF_ACC= go test -timeout $(TIMEOUT) -parallel 8 $(TESTFLAGS) $(PKG)

.PHONY: cover
cover: ## Measure what the tests without a CLI run of each package, and fail below the thresholds
	scripts/cover.sh

# The packages that have acceptance tests: the others would be built in vain.
ACC_PKG = $(if $(filter ./...,$(PKG)),$(sort $(dir $(shell find . -name '*_test.go' -exec grep -l '^func TestAcc' {} +))),$(PKG))

# A test waits for the lab half of its time: four at once keep two cores busy.
.PHONY: acc
acc: ## Run the acceptance tests with a real CLI, on the lab or on PROXMOX_ENDPOINT
	TF_ACC=1 scripts/with-cli.sh go test -count=1 -timeout $(TIMEOUT) -parallel 4 -run '$(ACC_RUN)' $(TESTFLAGS) $(ACC_PKG)

.PHONY: acc-short
acc-short: ## Run the acceptance tests without the long ones
	$(MAKE) --no-print-directory acc TESTFLAGS='-short $(TESTFLAGS)'

# CHAOS_SECONDS is how long the random part goes on for each version of PVE,
# CHAOS_SEED repeats what one run has drawn. One that fails writes what it went
# through, and the requests of its last round, to a file that it names.
CHAOS_SECONDS ?= 90

.PHONY: chaos
chaos: ## Run all tests of faults and kills, then everything at once under random ones
	TF_ACC=1 scripts/with-cli.sh go test -count=1 -timeout 20m -parallel 4 -run '(?i:kill|lost|interrupt|crash|broken)|Fault|_faults' $(TESTFLAGS) $(PKG)
	TF_ACC=1 CHAOS_SECONDS=$(CHAOS_SECONDS) scripts/with-cli.sh go test -count=1 -timeout 15m -v ./internal/chaos

.PHONY: real
real: ## Run the acceptance tests, then storm, on the node or cluster of PROXMOX_ENDPOINT
	@[ -n "$$PROXMOX_ENDPOINT" ] || { echo "PROXMOX_ENDPOINT names no node: see Tests in CONTRIBUTING.md"; exit 1; }
	$(call each,acc storm)

# REAL_CHAOS is how many seconds it goes on. With REAL_NODES=3 nodes of a cluster die,
# are cut off and freeze meanwhile, by commands that CONTRIBUTING.md tells.
REAL_CHAOS ?= 300
REAL_NODES ?= 1

.PHONY: storm
storm: ## Run the fault tests that can run on a real node, there or on the lab
	TF_ACC=1 CHAOS_SECONDS=$(REAL_CHAOS) REAL_NODES=$(REAL_NODES) scripts/with-cli.sh go test -count=1 -timeout $(TIMEOUT) -v -run TestAccStorm ./internal/chaos

.PHONY: live-test
live-test: build ## Check whether the node of PROXMOX_ENDPOINT has what the provider needs; change nothing
	scripts/with-cli.sh go run ./internal/live

.PHONY: lifecycle-test
lifecycle-test: build ## The same, then create, change and destroy a VM there, and check that an unmanaged VM of the same name is untouched
	scripts/with-cli.sh go run ./internal/live -lifecycle

RACE_PKG ?= ./pvelab/... $(addprefix ./internal/,proxmox/... lifecycle fencing tfbase/... engine/... server/... seedconfig actions/...)

.PHONY: race
race: ## Run the unit tests of all that works concurrently under the race detector (needs cgo)
	TF_ACC= go test -race -short -timeout $(TIMEOUT) $(TESTFLAGS) $(RACE_PKG)

.PHONY: lint
lint: ## Check style and the import arrows
	$(TOOL) golangci-lint run --allow-serial-runners

.PHONY: vuln
vuln: ## Check for known vulnerabilities in the code that is called (asks Go's database of them)
	go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./...

.PHONY: size
size: ## Count packages, files and lines (REV=v1.0.0 for another commit)
	@scripts/size.sh $(REV)

.PHONY: fmt
fmt: ## Format the Go code
	$(TOOL) golangci-lint fmt

.PHONY: docs
docs: ## Generate docs/ from schema, templates/ and examples/ (no CLI is needed)
	go generate ./internal/resources/vm ./internal/resources/container
	scripts/docs.sh

.PHONY: docs-check
docs-check: ## Fail when docs/ is not what would be generated
	@rm -rf bin/docs
	scripts/docs.sh bin/docs
	diff -ru docs bin/docs

# BENCH narrows the benchmarks, as -bench of go test does.
BENCH ?= .

.PHONY: bench
bench: ## Measure calls, bytes and times beside a bare loop (VMS=100 for one number)
	scripts/with-cli.sh go test -timeout $(TIMEOUT) -bench '$(BENCH)' -benchtime 1x ./internal/bench

.PHONY: release-snapshot
release-snapshot: ## Make a whole release in dist/, signed with a throwaway key, and publish nothing
	scripts/release-snapshot.sh

.PHONY: add-release
add-release: ## Record a release for the test of releases (REV=v1.0.0; needs Terraform 1.14 or newer)
	scripts/add-release.sh $(REV)

.PHONY: clean
clean: ## Remove what was built here
	rm -rf bin dist
