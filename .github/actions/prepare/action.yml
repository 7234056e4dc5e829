name: Prepare
description: Lets git use the checkout as root, and installs micromamba, which fetches the Node of the packages.
runs:
  using: composite
  steps:
    - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      shell: bash
    - uses: mamba-org/setup-micromamba@v2
      with:
        micromamba-binary-path: /usr/local/bin/micromamba
        init-shell: none
