name: Test

on:
  push:
    branches: [main]
  pull_request:

jobs:
  test:
    runs-on: ubuntu-latest
    # scripts/checks/test-machines makes networks. GitHub sets CI=true, so scripts/test fails if it cannot.
    container: {image: 'swift:6.3-bookworm', options: --privileged}
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
      # The files belong to another user than the container's, which git refuses unless told otherwise.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: scripts/test
