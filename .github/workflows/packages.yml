name: Packages

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  packages:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      image: node:26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/prepare
      - run: npm ci
      - run: npm run test:long -- --install
      - run: npm run package
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: run/packages/
