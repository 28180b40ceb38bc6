# Comments on each merge request with its effect on running clusters, and reports drift in an issue every night.
workflow:
  auto_cancel:
    on_new_commit: interruptible

.pulumi:
  image: node:24
  before_script:
    - curl -fsSL https://get.pulumi.com | sh -s -- --version 3.259.0
    - export PATH="$HOME/.pulumi/bin:$PATH"

preview:
  extends: .pulumi
  # Do not add `changes:`, because quorumkit selects the stacks from the changed files.
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
  # Previews change nothing, so an outdated one is safe to cancel. Never cancel `pulumi up`.
  interruptible: true
  resource_group: preview-$CI_MERGE_REQUEST_IID
  variables:
    GIT_DEPTH: "0"
  script:
    # GitLab checks out only the source branch. Merge it, to preview the code that will be deployed.
    - git fetch origin "$CI_MERGE_REQUEST_TARGET_BRANCH_NAME"
    - BASE=$(git rev-parse FETCH_HEAD)
    - git -c user.name=preview -c user.email=preview@localhost merge --no-edit "$BASE"
    - npm ci
    - npx quorumkit preview --since "$BASE" --comment gitlab

drift:
  extends: .pulumi
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule"
  resource_group: drift
  script:
    - npm ci
    - npx quorumkit preview --drift --comment gitlab
  # Exit code 3 means drift, which the issue reports. Any other non-zero code means that the check failed.
  allow_failure:
    exit_codes: 3
