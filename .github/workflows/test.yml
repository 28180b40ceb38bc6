name: Test

on:
  pull_request:
  merge_group:
  push:
    branches: [main]

permissions:
  contents: read

# A push to a pull request cancels its previous run. Every commit on main is tested.
concurrency:
  group: test-${{ github.event.pull_request.number || github.sha }}
  cancel-in-progress: true

jobs:
  test:
    uses: ./.github/workflows/run-tests.yml

  # Consecutive runs rotate the systems over the targets, and a re-run keeps its seed.
  gate:
    name: gate (seed ${{ github.run_number }})
    uses: ./.github/workflows/run-tests.yml
    with:
      part: gate
      seed: ${{ github.run_number }}
