# SPDX-License-Identifier: Apache-2.0
# A tag vVERSION makes a draft of a release, which a maintainer publishes: docs/internals/releasing.md.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  test:
    uses: ./.github/workflows/test.yml
  release:
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          pattern: long-*
          merge-multiple: true
          path: build/long
      - run: sudo env "PATH=$PATH" deploy/release build/dist
      - name: The tag names the version that was built
        run: test -e "build/dist/covey-${GITHUB_REF_NAME#v}.tgz"
      - run: .github/debian sh -c 'tests/install-deps && tests/release/run build/dist'
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes-file CHANGELOG.md build/dist/*
        env:
          GH_TOKEN: ${{ github.token }}
