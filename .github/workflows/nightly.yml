name: Nightly

on:
  schedule:
    - cron: "23 2 * * *"
  workflow_dispatch:
    inputs:
      seed:
        description: The seed of an earlier run, to reproduce it. By default, the seed is random.
        type: string
      full:
        description: Run the whole test matrix, as a release requires. By default, the seed selects a sample.
        type: boolean

permissions:
  contents: read

defaults:
  run:
    shell: bash # Sets pipefail.

jobs:
  plan:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      parts: ${{ steps.plan.outputs.parts }}
      seed: ${{ steps.plan.outputs.seed }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 24
      # The seed is chosen here, so that a re-run of a failed job gets the same one. `--list` rejects a malformed seed.
      - name: List the parts and choose the seed
        id: plan
        run: |
          parts=$(npm run --silent test:system -- --list | jq --raw-input --null-input --compact-output '[inputs]')
          echo "parts=$parts" >> "$GITHUB_OUTPUT"
          echo "seed=${TEST_SEED:-$((SRANDOM / 2))}" >> "$GITHUB_OUTPUT"
        env:
          TEST_SEED: ${{ inputs.seed }}

  check:
    name: ${{ matrix.check }} (${{ matrix.runner }})
    strategy:
      fail-fast: false
      matrix:
        include:
          - { check: end-of-life, runner: ubuntu-24.04 }
          - { check: downloads, runner: ubuntu-24.04 }
          - { check: downloads, runner: ubuntu-24.04-arm }
          - { check: downloads, runner: macos-15 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 24
      - run: npm run check -- "$CHECK"
        env:
          CHECK: ${{ matrix.check }}

  system:
    name: ${{ matrix.part }} (seed ${{ needs.plan.outputs.seed }})
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.plan.outputs.parts) }}
    uses: ./.github/workflows/run-tests.yml
    with:
      part: ${{ matrix.part }}
      seed: ${{ needs.plan.outputs.seed }}
      full: ${{ inputs.full == true }}
