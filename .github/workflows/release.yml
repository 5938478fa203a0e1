name: release

# Separate jobs, so that third-party modules and actions never see the signing key, and
# the job that may write to the repository runs nothing but gpg and gh.
on:
  push:
    tags: ["v*"]

permissions: {}

jobs:
  # What fails in seconds comes first.
  check:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - name: The provider's address belongs to this repository
        run: |
          expected=holdfast/terraform-provider-proxmox
          if [ "${GITHUB_REPOSITORY,,}" != "$expected" ]; then
            echo "::error::The address and the links name $expected, not $GITHUB_REPOSITORY. See RELEASING.md."
            exit 1
          fi
      - name: The changelog has this version
        run: scripts/release-notes.sh "$GITHUB_REF_NAME"
      - name: The links of docs/ name this version
        run: |
          if ! grep -qF "/proxmox/${GITHUB_REF_NAME#v}/docs/" docs/index.md; then
            echo "::error::The links of docs/ would not work in the registries. Delete the tag, and create it with make release."
            exit 1
          fi

  test:
    needs: check
    permissions:
      contents: read
    uses: ./.github/workflows/test.yml

  full:
    needs: check
    permissions:
      contents: read
    uses: ./.github/workflows/weekly.yml

  build:
    needs: check
    runs-on: ubuntu-latest
    timeout-minutes: 120 # GoReleaser and three programs for nine platforms, without a cache.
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
      - run: go tool -modfile=tools/release/go.mod goreleaser release --clean --timeout 100m
      - run: scripts/release-files.sh "$GITHUB_REF_NAME"
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with:
          name: release
          if-no-files-found: error
          path: dist/release

  attest:
    needs: [test, full, build]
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
            files/*.zip
            files/*.tar.gz
            files/*.sh

  # The environment holds the key, and waits for approval if the repository's
  # settings require it. RELEASING.md describes the key.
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
      - working-directory: files
        run: |
          gpg --batch --import <<< "$GPG_PRIVATE_KEY"
          for sums in *_SHA256SUMS *_checksums.txt; do
            sha256sum --check --quiet "$sums"
            gpg --batch --output "$sums.sig" --detach-sign "$sums"
          done
        env:
          GPG_PRIVATE_KEY: ${{ secrets.GPG_PRIVATE_KEY }}
      - run: gh release create "$GITHUB_REF_NAME" --draft --prerelease="$PRERELEASE" --verify-tag --title "$GITHUB_REF_NAME" --notes-file notes.md files/*
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
          PRERELEASE: ${{ contains(github.ref_name, '-') }}
