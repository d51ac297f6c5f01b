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
        suite:
          - default
          - full --shard 1/8
          - full --shard 2/8
          - full --shard 3/8
          - full --shard 4/8
          - full --shard 5/8
          - full --shard 6/8
          - full --shard 7/8
          - full --shard 8/8
    runs-on: ubuntu-24.04
    timeout-minutes: 90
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
