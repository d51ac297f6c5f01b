name: Test

on:
  push:
    branches: [main]
  pull_request:
  # Debian's packages change without a commit here.
  schedule:
    - cron: "17 3 * * *"
  workflow_call:

permissions:
  contents: read

jobs:
  portable:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm, macos-15, macos-15-intel]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: npm ci && npm test

  suite:
    strategy:
      fail-fast: false
      matrix:
        # Together, these run the default suite and all of `full`, which a release requires.
        suite:
          - default
          - oldest model simulation crds runtimes operator
          - contract
          - integration
          - e2e:features
          - e2e:faults
          - e2e:commands
          - e2e:installation
          - e2e:upgrades
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          # The upgrade tests build the earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: .github/run-suite.sh ${{ matrix.suite }}
