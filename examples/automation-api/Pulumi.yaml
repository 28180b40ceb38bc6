name: automation-api
description: A temporary node, managed through the Automation API
main: main.ts
runtime: nodejs
