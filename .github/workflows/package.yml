# actionlint accepts this workflow, but it has not run yet. It publishes nothing: the packages are an artifact of the run.
name: Package

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  package:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    # The image for Kubernetes takes its libraries and disk tools from this system.
    container: node:26-bookworm
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Check that the tag names the version
        run: test "$GITHUB_REF_NAME" = "v$(node -p 'require("./packages/cli/package.json").version')"
      - run: apt-get update && apt-get install -y --no-install-recommends rpm e2fsprogs
      - run: npm ci
      - run: npm run package -- --small
      - run: sha256sum --check SHA256SUMS
        working-directory: dist
      - uses: actions/upload-artifact@v4
        with:
          name: aether-${{ github.ref_name }}
          path: dist
          if-no-files-found: error
