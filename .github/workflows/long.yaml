name: Long

on:
  schedule:
    - cron: "43 1 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  suite:
    strategy:
      fail-fast: false
      matrix:
        # One job for each batch, because GitHub stops a job after six hours.
        suite:
          - long:servers
          - long:seeds
          - long:faults
          - long:manual
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v5
        with:
          # The manual's tests build an earlier release from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: .github/run-suite.sh ${{ matrix.suite }}
