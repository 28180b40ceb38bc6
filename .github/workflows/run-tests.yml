# Runs `npm test`, or one part of the system tests, as root on Debian 12. The tests install Debian packages by name, and with
# CI=true a test that is skipped for lack of root counts as a failure.
name: Run tests

on:
  workflow_call:
    inputs:
      part:
        description: A part of the system tests. Without it, the job runs `npm test`.
        type: string
        default: ""
      seed:
        description: The TEST_SEED of the part.
        type: string
        default: ""
      full:
        description: Whether the part runs its whole matrix instead of a sample.
        type: boolean
        default: false

permissions:
  contents: read

jobs:
  debian:
    runs-on: ubuntu-24.04
    # With an empty cache, a part first builds its tools.
    timeout-minutes: ${{ inputs.full && 360 || inputs.part && 150 || 45 }}
    container:
      image: debian:12
      # The tests create namespaces, mounts and cgroups, and leave orphaned processes for PID 1 to reap. Their Docker daemons
      # store data in /tmp, which therefore cannot be on the container's overlay file system.
      options: --privileged --cgroupns host --init --shm-size 2g --volume /tmp
    steps:
      - name: Install the basic tools
        run: |
          apt-get -qq update
          apt-get -qq install --yes --no-install-recommends ca-certificates curl git iproute2 jq procps xz-utils zstd
      # The tests would use the runner's daemon, which cannot see this container's files or its loopback interface.
      - name: Detach the runner's Docker socket
        run: umount /var/run/docker.sock && rm /var/run/docker.sock
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          # The upgrade tests build earlier commits.
          fetch-depth: 0
          persist-credentials: false
      - name: Take ownership of the checkout, as Git requires
        run: chown -R root:root .
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 24
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        id: go
        with:
          go-version: "1.26"
          cache: false
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        if: inputs.part
        with:
          init-shell: none
          generate-run-shell: false
      - uses: actions/cache@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        with:
          path: ~/.cache/quorumkit/tools
          key: tools-${{ inputs.part || 'test' }}-${{ steps.go.outputs.go-version }}-${{ hashFiles('toolchain/*/go/**', 'toolchain/*/tools.mjs', 'toolchain/installer/workloads/**') }}
      - run: npm test
        if: ${{ !inputs.part }}
      - run: npm run test:system -- "$PART" ${FULL:+--full}
        if: inputs.part
        env:
          PART: ${{ inputs.part }}
          FULL: ${{ inputs.full && 'true' || '' }}
          TEST_SEED: ${{ inputs.seed }}
      # Users have no Go. A failed job saves no cache, so the next run tries the download again.
      - run: npm run check -- compiled
        if: ${{ inputs.part && !cancelled() }}
