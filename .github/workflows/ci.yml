# Untried: this workflow has never run on GitHub. It only prepares a Debian 12 machine for .ci/run.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:
    inputs:
      arguments:
        description: Arguments of .ci/run
        default: --full

permissions:
  contents: read

jobs:
  ci:
    runs-on: ubuntu-latest
    container:
      image: rust:1-bookworm
      # Tests mount file systems and start containers.
      options: --privileged --init --shm-size 2g --volume /var/lib/docker
    env:
      # An engine inside this container, so that its published ports are on 127.0.0.1.
      DOCKER_HOST: unix:///run/inner-docker.sock
      TESTCONTAINERS_HOST_OVERRIDE: 127.0.0.1
      TESTCONTAINERS_RYUK_DISABLED: 'true'
      ETCD_TRACES: /opt/etcd-raft
      ARGUMENTS: ${{ inputs.arguments }}
    steps:
      - uses: actions/checkout@v4
        with:
          # Tests build earlier releases from the history.
          fetch-depth: 0
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - uses: actions/setup-go@v5
        with:
          go-version: stable
      - uses: mamba-org/setup-micromamba@v2
      - run: |
          git config --global --add safe.directory "$PWD"
          apt-get update && apt-get install -y docker.io docker-compose python3-venv
          git clone --depth 1 --branch v3.6.0 https://github.com/etcd-io/raft "$ETCD_TRACES"
          dockerd --host "$DOCKER_HOST" >/var/log/dockerd.log 2>&1 &
      - run: .ci/run $ARGUMENTS
