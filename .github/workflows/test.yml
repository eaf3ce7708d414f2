name: test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04 # The linters and resolvers are its packages, so a new release could fail an unchanged commit.
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # tests build earlier releases from the history
          persist-credentials: false
      - uses: actions/setup-go@v7
        with: {go-version: "1.27", check-latest: true, cache: false} # Root does not use the runner's cache.
      - run: sudo env PATH="$PATH" CI=true make test-static test test-system

  macos:
    runs-on: macos-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with: {persist-credentials: false}
      - uses: actions/setup-go@v7
        with: {go-version: "1.27", check-latest: true}
      # A test that hangs must print its stacks before the job's limit.
      - run: make test-macos TIMEOUT='-timeout 10m'
