name: release

# Three jobs, so that third-party modules and actions never see the signing key, and
# the job that may write to the repository runs nothing but gpg and gh.
on:
  push:
    tags: ["v*"]

permissions: {}

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
        with:
          go-version-file: go.mod
          cache: false # Other workflows write it.
      - run: make test lint docs-check
      - run: go tool -modfile=tools/release/go.mod goreleaser release --clean --skip=sign,publish,announce
      # The checksums have the manifest under this name.
      - run: |
          cd dist
          sums=$(echo terraform-provider-proxmox_*_SHA256SUMS)
          cp ../terraform-registry-manifest.json "${sums%SHA256SUMS}manifest.json"
          sha256sum --check --quiet "$sums"
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with:
          name: release
          if-no-files-found: error
          path: |
            dist/*.zip
            dist/*.tar.gz
            dist/*_sbom.cdx.json
            dist/*_manifest.json
            dist/*_SHA256SUMS

  attest:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      id-token: write # the attestation's signature
      attestations: write
    steps:
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
        with:
          name: release
      - uses: actions/attest-build-provenance@96278af6caaf10aea03fd8d33a09a777ca52d62f # v3.2.0
        with:
          subject-path: |
            *.zip
            *.tar.gz

  # The environment holds the key, and waits for approval if the repository's
  # settings require it. CONTRIBUTING.md describes the key.
  publish:
    needs: attest
    runs-on: ubuntu-latest
    timeout-minutes: 10
    environment: release
    permissions:
      contents: write # the release
    steps:
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
        with:
          name: release
      - run: |
          sha256sum --check --quiet ./*_SHA256SUMS
          gpg --batch --import <<< "$GPG_PRIVATE_KEY"
          for sums in *_SHA256SUMS; do gpg --batch --output "$sums.sig" --detach-sign "$sums"; done
        env:
          GPG_PRIVATE_KEY: ${{ secrets.GPG_PRIVATE_KEY }}
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "$GITHUB_REF_NAME" --notes "CHANGELOG.md tells what changed." ./*
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
