# See "Releasing" in CONTRIBUTING.md.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  tag:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v6
      - run: .ci/release/check-tag "$GITHUB_REF_NAME"

  check:
    needs: tag
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v6
      # A new release of Clippy or rustdoc must not change the result.
      - run: rustup toolchain install 1.95 --profile default --no-self-update && rustup default 1.95
      - run: sudo apt-get update && sudo apt-get install --yes haproxy nginx
      - run: .ci/release/check

  program:
    needs: check
    strategy:
      fail-fast: false
      matrix:
        # A Linux build needs its builder's glibc or a later one, so these use an older Ubuntu.
        os: [ubuntu-22.04, ubuntu-22.04-arm, macos-15, macos-15-intel, windows-2025]
    runs-on: ${{ matrix.os }}
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-python@v6
        with:
          python-version: "3.11"
      - run: .ci/release/binary dist
      - run: .ci/release/wheel dist
      - uses: actions/upload-artifact@v6
        with:
          name: program-${{ matrix.os }}
          path: dist
          if-no-files-found: error

  site:
    needs: check
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 22
      - run: .ci/release/site dist
      - uses: actions/upload-artifact@v6
        with:
          name: site
          path: dist/site
          if-no-files-found: error
