# .github/workflows/preview.yml: comments on each pull request with its effect on running clusters.
name: Preview

# Never use pull_request_target: a preview runs the pull request's code. Do not add a paths filter either: a required
# status would wait for a run that never starts, and quorumkit already selects the stacks from the changed files.
on:
  pull_request:
  merge_group:

permissions:
  contents: read
  pull-requests: write # the comment
  statuses: write # the commit status

# Previews change nothing, so an outdated one is safe to cancel. Never cancel `pulumi up`.
concurrency:
  group: preview-${{ github.event.pull_request.number || github.ref }}
  cancel-in-progress: true

jobs:
  preview:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      # Checks out the branch merged with its base.
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 24
      # Without `command`, this action only installs Pulumi.
      - uses: pulumi/actions@8e5e406f4007fca908480587cb9893c07090f58d # v7.0.0
        with:
          pulumi-version: 3.259.0
      - run: npm ci
      - name: Preview
        run: |
          BASE=$(git rev-parse "$MERGED_WITH")
          npx quorumkit preview --since "$BASE" --comment github
        env:
          MERGED_WITH: ${{ github.event.merge_group.base_sha || 'HEAD^1' }}
          GITHUB_TOKEN: ${{ github.token }}
          # The state backend and its passphrase. Forks get neither. For a stack whose Docker host, Kubernetes cluster or
          # AWS account this job cannot reach, the preview compares the stack files.
          PULUMI_BACKEND_URL: ${{ vars.PULUMI_BACKEND_URL }}
          PULUMI_ACCESS_TOKEN: ${{ secrets.PULUMI_ACCESS_TOKEN }}
          PULUMI_CONFIG_PASSPHRASE: ${{ secrets.PULUMI_CONFIG_PASSPHRASE }}
