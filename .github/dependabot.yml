# These are left out on purpose:
# - Go modules: each must match its tool's version in a tools.mjs, and a module proxy does not serve all later versions completely.
# - Python requirements: they are installed with --no-deps, so each file must be regenerated as a whole.
# - Docker: the only base image is debian:trixie-slim, a moving tag, so each release has Debian's latest fixes. Dependabot
#   cannot read it either, because node-runtime/Dockerfile names it in an ARG.
version: 2
updates:
  - package-ecosystem: npm
    directory: /
    schedule: { interval: weekly }
    cooldown: { default-days: 7 }
    # Keeps the ranges wide that users' projects must satisfy.
    versioning-strategy: increase-if-necessary
    groups:
      npm:
        update-types: [minor, patch]
    ignore:
      # In the lock file, these must equal the versions of the Pulumi CLI and its plugins in toolchain/installer/tools.mjs.
      - dependency-name: "@pulumi/pulumi"
      - dependency-name: "@pulumi/docker"
      - dependency-name: "@pulumi/kubernetes"
      # This moves together with the Terraform AWS provider that validates its resources (toolchain/testing/tools.mjs).
      - dependency-name: "@pulumi/aws"
      # Its version is that of the Grafana that the dashboards are written for.
      - dependency-name: "@grafana/grafana-foundation-sdk"
      - dependency-name: "@quorumkit/*"
      # A new major version of Node.js changes what users need.
      - dependency-name: node
        update-types: ["version-update:semver-major"]
      - dependency-name: "@types/node"
        update-types: ["version-update:semver-major"]
      # The build needs the JavaScript API of TypeScript 6.
      - dependency-name: typescript
        update-types: ["version-update:semver-major"]

  - package-ecosystem: github-actions
    directories: [/, /examples/pull-request/github]
    schedule: { interval: weekly }
    cooldown: { default-days: 7 }
    groups:
      actions:
        patterns: ["*"]
