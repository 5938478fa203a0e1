name: weekly

# Every part of .ci/full, once a week and for each release.
on:
  schedule:
    - cron: "41 3 * * 0"
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  parts:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - id: list
        run: echo "names=$(.ci/full --list | jq -cnR '[inputs]')" >> "$GITHUB_OUTPUT"

  full:
    needs: parts
    runs-on: ubuntu-latest
    timeout-minutes: 120
    # A new version of a CLI can break a test while nothing changes here, so it blocks no release.
    continue-on-error: ${{ github.ref_type == 'tag' && (matrix.terraform == 'latest' || matrix.tofu == 'latest') }}
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.names) }}
        terraform: [1.15.5] # as in scripts/conda-clis.sh
        tofu: [1.11.5] # as in scripts/conda-clis.sh
        include:
          - { part: terraform, terraform: 1.11.4, tofu: 1.11.5 }
          - { part: terraform, terraform: latest, tofu: 1.11.5 }
          - { part: tofu, terraform: 1.15.5, tofu: latest }
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
        with:
          go-version-file: go.mod
          cache: false # The builds for other platforms would crowd out the cache of test.yml.
      - uses: hashicorp/setup-terraform@b9cd54a3c349d3f38e8881555d616ced269862dd # v3.1.2
        with:
          terraform_version: ${{ matrix.terraform }}
          terraform_wrapper: false
      - uses: opentofu/setup-opentofu@9d84900f3238fab8cd84ce47d658d25dd008be2f # v1.0.8
        with:
          tofu_version: ${{ matrix.tofu }}
          tofu_wrapper: false
      - run: |
          case $PART in
          boot | qemu) sudo env "PATH=$PATH" .ci/full --install "$PART" ;;
          *) .ci/full --install "$PART" ;;
          esac
        env:
          PART: ${{ matrix.part }}

  # This is a report, and sets no minimum.
  coverage:
    if: github.ref_type != 'tag'
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
        with:
          go-version-file: go.mod
      - run: make cover
