name: weekly

on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  long:
    runs-on: ubuntu-24.04 # The resolvers are its packages, so a new release could fail an unchanged commit.
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # tests build earlier releases from the history
          persist-credentials: false
      - uses: actions/setup-go@v7
        with: {go-version: "1.27", check-latest: true, cache: false} # Root does not use the runner's cache.
      - run: sudo env PATH="$PATH" CI=true make test-long

  vulnerabilities:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
        with: {persist-credentials: false}
      - uses: actions/setup-go@v7
        with: {go-version: "1.27", check-latest: true}
      - run: make vulncheck
