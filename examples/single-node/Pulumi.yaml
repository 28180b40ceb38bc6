name: single-node
description: One Coordinator node on this host
runtime:
  name: nodejs
  options:
    packagemanager: npm
