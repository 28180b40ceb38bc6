name: own-component
description: A task queue with an API key for each team
main: index.ts
runtime:
  name: nodejs
  options:
    # Node.js 24 runs TypeScript natively.
    typescript: false
    packagemanager: npm
