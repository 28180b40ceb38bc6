# .github/workflows/drift.yml: checks for drift every night, reports it in an issue, and closes the issue once it is fixed.
name: Drift

on:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:

permissions:
  contents: read
  issues: write
  id-token: write # only for AWS_ROLE_ARN

concurrency: drift

jobs:
  drift:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 24
      - uses: pulumi/actions@8e5e406f4007fca908480587cb9893c07090f58d # v7.0.0
        with:
          pulumi-version: 3.259.0
      - run: npm ci
      # For the AWS stacks. The runner must also be in eks.api_networks: see docs/pull-requests.md.
      - uses: aws-actions/configure-aws-credentials@254c19bd240aabef8777f48595e9d2d7b972184b # v6
        if: vars.AWS_ROLE_ARN
        with:
          role-to-assume: ${{ vars.AWS_ROLE_ARN }}
          aws-region: us-east-1
      - name: Look for drift
        # Exit code 3 means drift, which the issue reports. Any other non-zero code means that the check failed.
        run: npx quorumkit preview --drift --comment github || test $? -eq 3
        env:
          GITHUB_TOKEN: ${{ github.token }}
          PULUMI_BACKEND_URL: ${{ vars.PULUMI_BACKEND_URL }}
          PULUMI_ACCESS_TOKEN: ${{ secrets.PULUMI_ACCESS_TOKEN }}
          PULUMI_CONFIG_PASSPHRASE: ${{ secrets.PULUMI_CONFIG_PASSPHRASE }}
