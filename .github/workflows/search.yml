name: search

# New seeds, apart from the replays that decide a release. See .ci/search.
on:
  schedule:
    - cron: "41 3 * * 3"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  search:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        part: [histories, canary, storm]
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
        with:
          go-version-file: go.mod
      - if: matrix.part == 'storm'
        uses: hashicorp/setup-terraform@b9cd54a3c349d3f38e8881555d616ced269862dd # v3.1.2
        with:
          terraform_version: 1.15.5 # as in scripts/conda-clis.sh
          terraform_wrapper: false
      - run: .ci/search "$PART"
        env:
          PART: ${{ matrix.part }}
      - if: always() && matrix.part == 'histories'
        run: sed 's/^/- /' bin/search/summary >> "$GITHUB_STEP_SUMMARY"
      - if: always() && matrix.part == 'histories'
        uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with:
          name: histories-${{ github.sha }}
          path: bin/search
