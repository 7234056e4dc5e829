name: Release check

on: workflow_dispatch

permissions:
  contents: read

jobs:
  check:
    strategy:
      fail-fast: false
      matrix:
        # A job may take six hours at most, so the long tests are divided.
        part:
          - long --part 1/3
          - long --part 2/3
          - long --part 3/3
          - tests
          - simulator
          - exploration
          - chaos
          - fuzzers
          - soak
          - packages
    runs-on: ubuntu-latest
    timeout-minutes: 360
    container:
      image: node:26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          # The tests build earlier releases from the history.
          fetch-depth: 0
      - uses: ./.github/actions/prepare
      - run: npm ci
      - run: npm run test:long -- --install
      - run: npm run test:release -- ${{ matrix.part }}
