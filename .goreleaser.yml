# A release: what the registries read (zips, checksums, their signature, the
# manifest), the lab and the converter as further artifacts, and a bill of materials of each.
# scripts/release-files.sh completes and checks it. ".ci/full release" runs both without publishing.
version: 2

project_name: terraform-provider-proxmox

before:
  hooks:
    - go mod verify

# In lower case, as the CLIs read the names of files.
snapshot:
  version_template: "{{ incpatch .Version }}-dev.{{ .ShortCommit }}"

# Builds are reproducible: no paths, no timestamps, no cgo.
builds:
  - &build
    id: provider
    main: .
    binary: "{{ .ProjectName }}_v{{ .Version }}"
    env: [CGO_ENABLED=0]
    flags: [-trimpath]
    ldflags: ["-s -w -X main.version={{ .Version }}"]
    mod_timestamp: "{{ .CommitTimestamp }}"
    goos: [linux, darwin, windows, freebsd]
    goarch: [amd64, arm64, arm]
    goarm: ["6"]
    ignore:
      - { goos: darwin, goarch: arm }
      - { goos: windows, goarch: arm }
      - { goos: freebsd, goarch: arm }
  - <<: *build
    id: pvelab
    main: ./cmd/pvelab
    binary: pvelab
  - <<: *build
    id: pveconvert
    main: ./cmd/pveconvert
    binary: pveconvert

archives:
  # The registries expect these names.
  - id: provider
    ids: [provider]
    formats: [zip]
    name_template: "{{ .ProjectName }}_{{ .Version }}_{{ .Os }}_{{ .Arch }}"
    files:
      - LICENSE
      - README.md
      - CHANGELOG.md
      - src: scripts/bootstrap-proxmox-host.sh
        strip_parent: true
  - id: pvelab
    ids: [pvelab]
    formats: [tar.gz]
    name_template: "pvelab_{{ .Version }}_{{ .Os }}_{{ .Arch }}"
    files:
      - LICENSE
      - src: pvelab/README.md
        strip_parent: true
  - id: pveconvert
    ids: [pveconvert]
    formats: [tar.gz]
    name_template: "pveconvert_{{ .Version }}_{{ .Os }}_{{ .Arch }}"
    files: [LICENSE]

# One document for each program: its modules are the same on every platform.
sboms:
  - &sbom
    id: provider-sbom # With the id of the zips, it would be in their checksums.
    artifacts: any
    documents: ["{{ .ProjectName }}_{{ .Version }}_sbom.cdx.json"]
    cmd: ../scripts/sbom.sh # It is started in dist/.
    args: [".", "$document"]
  - <<: *sbom
    id: pvelab-sbom
    documents: ["pvelab_{{ .Version }}_sbom.cdx.json"]
    args: ["./cmd/pvelab", "$document"]
  - <<: *sbom
    id: pveconvert-sbom
    documents: ["pveconvert_{{ .Version }}_sbom.cdx.json"]
    args: ["./cmd/pveconvert", "$document"]

# The Terraform Registry refuses a release if this file lists anything but the provider's zips and the manifest.
checksum:
  ids: [provider]
  name_template: "{{ .ProjectName }}_{{ .Version }}_SHA256SUMS"
  algorithm: sha256
  extra_files:
    - glob: terraform-registry-manifest.json
      name_template: "{{ .ProjectName }}_{{ .Version }}_manifest.json"

# The workflow signs and publishes, in a job that runs no third-party code, with notes from CHANGELOG.md.
release:
  disable: true

changelog:
  disable: true
