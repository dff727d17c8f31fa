# Runs each stage of .ci/run on a Debian 12 machine of its own. This workflow passes actionlint, but has never run on GitHub.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  # Many tests belong to the full run alone, which would otherwise first run for a release.
  schedule:
    - cron: '17 2 * * 1,4'
  workflow_dispatch:
    inputs:
      arguments:
        description: Arguments of .ci/run
        type: string
        default: --full
  workflow_call:
    inputs:
      arguments:
        description: Arguments of .ci/run
        type: string
        required: true

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  list:
    runs-on: ubuntu-latest
    outputs:
      stages: ${{ steps.list.outputs.stages }}
    steps:
      - uses: actions/checkout@v4
      - id: list
        env:
          ARGUMENTS: ${{ github.event_name == 'schedule' && '--full' || inputs.arguments }}
        # The stage kubernetes needs a cluster from a script that is not in the repository.
        run: |
          read -ra arguments <<<"$ARGUMENTS"
          stages=$(.ci/run --list "${arguments[@]}" | jq -cnR '[inputs] - ["kubernetes"]')
          echo "stages=$stages" >>"$GITHUB_OUTPUT"

  stage:
    name: ${{ matrix.stage }}
    needs: list
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.list.outputs.stages) }}
    container:
      image: rust:1-bookworm
      # Tests mount file systems and start containers.
      options: --privileged --init --shm-size 2g --volume /var/lib/docker
    env:
      # The engine runs inside this container, so that its published ports are on 127.0.0.1.
      DOCKER_HOST: unix:///run/inner-docker.sock
      TESTCONTAINERS_HOST_OVERRIDE: 127.0.0.1
      TESTCONTAINERS_RYUK_DISABLED: 'true'
      ETCD_TRACES: /opt/etcd-raft
      STAGE: ${{ matrix.stage }}
    steps:
      - uses: actions/checkout@v4
        with:
          # Tests build earlier releases from the history.
          fetch-depth: 0
      - uses: actions/setup-node@v4
        with:
          node-version-file: .nvmrc
      - uses: actions/setup-go@v5
        with:
          go-version-file: clients/go/go.mod
          cache-dependency-path: '**/go.sum'
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: 25
      - run: .github/install-maven
      - uses: mamba-org/setup-micromamba@v2
      # The builds of setup-python are for Ubuntu, and need a newer C library than this container has.
      - name: Install Python
        run: |
          micromamba create --quiet --yes --prefix /opt/python --channel conda-forge "python=$(cat .python-version)" pip
          echo /opt/python/bin >>"$GITHUB_PATH"
      - name: Prepare the machine
        run: |
          git config --global --add safe.directory "$PWD"
          apt-get update
          apt-get install -y docker.io docker-compose
          git clone --depth 1 --branch v3.6.0 https://github.com/etcd-io/raft "$ETCD_TRACES"
      - run: .github/start-docker
      - run: .ci/run "$STAGE"

  # A branch rule can require this one job, whatever the stages are.
  passed:
    if: always()
    needs: stage
    runs-on: ubuntu-latest
    steps:
      - env:
          RESULT: ${{ needs.stage.result }}
        run: test "$RESULT" = success
