# Builds deploy/Dockerfile unchanged, and runs one Cluster's life with the official MySQL image and
# MySQL Shell.
name: Kind

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  life:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: helm/kind-action@v1
        with:
          install_only: true
      - run: .github/unconfine-mysqld.sh
      - run: ./scripts/kind.sh test
