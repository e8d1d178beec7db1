name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"

permissions:
  contents: read

jobs:
  verify:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container: &container
      image: buildpack-deps:bookworm-scm
      # The full-disk tests mount a small tmpfs, and the Kubernetes stage creates networks. The init process reaps the brokers that crash tests kill.
      # The power cuts need FUSE and loop devices, which the kernel creates in the /dev of the runner.
      options: >-
        --init --cap-add SYS_ADMIN --cap-add NET_ADMIN --security-opt apparmor=unconfined --shm-size 1g
        --device /dev/fuse --device /dev/loop-control --device-cgroup-rule "b 7:* rw" --volume /dev:/dev
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: "25"
      - name: Build, test and check the coverage
        run: .ci/run
        env:
          MAVEN_ARGS: ${{ github.event_name == 'schedule' && '-Psbom' || '' }}
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: reports
          path: |
            **/target/*-reports
            target/ci
            test/report/target/site
            dist/target/bom.json

  site:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    container: buildpack-deps:bookworm-scm
    steps:
      - uses: actions/checkout@v5
      - run: apt-get update -qq && apt-get install -y -qq --no-install-recommends mkdocs mkdocs-material python3-pymdownx npm
      - run: dist/site/build
      - uses: actions/upload-artifact@v4
        with:
          name: site
          path: target/site

  stages:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-latest
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v5
      - id: list
        run: echo "names=$(test/run release --list | jq -Rnc '[inputs]')" >> "$GITHUB_OUTPUT"

  nightly:
    needs: stages
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.stages.outputs.names) }}
    runs-on: ubuntu-latest
    timeout-minutes: 180
    container: *container
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the upgrade stage builds the previous tag
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: "25"
      - uses: mamba-org/setup-micromamba@v2
        if: matrix.stage == 'kubernetes' || startsWith(matrix.stage, 'differential-') || matrix.stage == 'extended' || matrix.stage == 'rabbitmq-links'
      - run: git config --global --add safe.directory "$PWD" && .ci/run release --scale 4 --only ${{ matrix.stage }}
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: nightly-${{ matrix.stage }}
          path: target/release
