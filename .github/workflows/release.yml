# SPDX-License-Identifier: Apache-2.0
# A tag vVERSION makes and publishes a release. Started by hand it is a trial, which leaves the files as the artifact
# `release` and publishes nothing. See docs/internals/releasing.md.
name: release
on:
  push:
    tags: ["v*"]
  workflow_dispatch:
permissions:
  contents: read
concurrency: release-${{ github.ref }}
env:
  DEBFULLNAME: ${{ vars.DEBFULLNAME }}
  DEBEMAIL: ${{ vars.DEBEMAIL }}
jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      version: ${{ steps.check.outputs.version }}
      url: ${{ steps.check.outputs.url }}
      image: ${{ steps.check.outputs.image }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - id: check
        run: .github/release/check "$TAG" >>"$GITHUB_OUTPUT"
        env:
          TAG: ${{ github.ref_type == 'tag' && github.ref_name || '' }}
  test:
    needs: check
    uses: ./.github/workflows/test.yml
  build:
    needs: check
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
      - run: |
          .github/release/notes "$VERSION" >>"$GITHUB_STEP_SUMMARY"
          .github/debian .github/release/build build/dist
        env:
          VERSION: ${{ needs.check.outputs.version }}
          COVEY_RELEASE_URL: ${{ needs.check.outputs.url }}
          COVEY_IMAGE: ${{ needs.check.outputs.image }}
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: build/dist
          compression-level: 0
          if-no-files-found: error
          overwrite: true
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs-release
          path: build/release.log
  files:
    name: tests/release/run
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          name: release
          path: build/dist
      - uses: mamba-org/setup-micromamba@v2
      - run: .github/debian tests/release/run build/dist
  install:
    name: install.sh on ${{ matrix.image }}
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    strategy:
      fail-fast: false
      matrix:
        image: ["rockylinux:8", "rockylinux:9", "ubuntu:22.04", "ubuntu:24.04", "alpine:3"]
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          name: release
          path: build/dist
      - run: tests/release/install-in ${{ matrix.image }} build/dist
  publish:
    if: github.event_name == 'push'
    needs: [check, test, files, install]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          name: release
          path: build/dist
      - run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          .github/release/publish "$VERSION" build/dist
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
          VERSION: ${{ needs.check.outputs.version }}
          COVEY_RELEASE_URL: ${{ needs.check.outputs.url }}
          COVEY_IMAGE: ${{ needs.check.outputs.image }}
