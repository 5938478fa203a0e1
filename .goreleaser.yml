# A release: what the registries read (zips, checksums, their signature, the
# manifest), the lab and the converter as further artifacts, and a bill of materials of each.
# "make release-snapshot" builds all of it without publishing.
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
    files: [LICENSE, README.md, CHANGELOG.md]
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
    id: provider
    artifacts: any
    documents: ["{{ .ProjectName }}_{{ .Version }}_sbom.cdx.json"]
    cmd: ../scripts/sbom.sh # It is started in dist/.
    args: [".", "$document"]
  - <<: *sbom
    id: pvelab
    documents: ["pvelab_{{ .Version }}_sbom.cdx.json"]
    args: ["./cmd/pvelab", "$document"]
  - <<: *sbom
    id: pveconvert
    documents: ["pveconvert_{{ .Version }}_sbom.cdx.json"]
    args: ["./cmd/pveconvert", "$document"]

checksum:
  name_template: "{{ .ProjectName }}_{{ .Version }}_SHA256SUMS"
  algorithm: sha256
  extra_files: &manifest
    - glob: terraform-registry-manifest.json
      name_template: "{{ .ProjectName }}_{{ .Version }}_manifest.json"

signs:
  - artifacts: checksum
    cmd: gpg
    args: [--batch, --local-user, "{{ .Env.GPG_FINGERPRINT }}", --output, "${signature}", --detach-sign, "${artifact}"]

release:
  extra_files: *manifest
  # Published manually, after review.
  draft: true

changelog:
  # CHANGELOG.md is not generated.
  disable: true
