name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  verify:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        node: [20, 22, 24]
        part: [quick, slow 1/2, slow 2/2]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: ${{ matrix.node }}
          cache: npm
      - run: sudo apt-get update && sudo apt-get install -y --no-install-recommends nats-server postgresql tmux
      - run: .ci/run ${{ matrix.part }}
        env:
          SLOW_TESTS_NODE: ${{ matrix.node }}

  platforms:
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    env:
      ALREADY_BUILT: 1 # by npm ci
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 22
          cache: npm
      - run: npm ci
      - run: npm run demo
      - run: npm run test:fast

  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 20
          cache: npm
      - run: sudo apt-get update && sudo apt-get install -y --no-install-recommends nats-server postgresql tmux
      - name: Build a current nats-server, which Ubuntu does not package
        run: |
          go install github.com/nats-io/nats-server/v2@latest
          echo "NATS_SERVER_CURRENT=$(go env GOPATH)/bin/nats-server" >> "$GITHUB_ENV"
      - run: npm ci
      - run: npm run test:release
