name: upstream

# Reports changes in Proxmox VE and bpg/proxmox. It fails on a change, so that GitHub sends a notification.
# It is not part of weekly.yml, which a release waits for.
on:
  schedule:
    - cron: "41 3 * * 5"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  report:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    defaults:
      run:
        shell: bash # Sets pipefail.
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
        with:
          go-version-file: go.mod
      - name: Clone the repositories
        run: go run ./internal/suites/upstream -urls | xargs -n 1 git -C "$RUNNER_TEMP" clone --quiet --depth 1
      - name: Report
        run: go run ./internal/suites/upstream "$RUNNER_TEMP" | tee -a "$GITHUB_STEP_SUMMARY"
