name: quorumkit
description: The quorumkit example stacks, each deployed from one typed spec.
main: stacks/index.ts
stackConfigDir: stacks
runtime:
  name: nodejs
  options:
    # Node.js 24 runs TypeScript natively.
    typescript: false
    packagemanager: npm
plugins:
  providers:
    # Runs the quorumkit provider from source. A project that installs the package does not need this.
    - name: quorumkit
      path: components/provider
