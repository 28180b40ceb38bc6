/** A custom program in which an option depends on a resource that the change creates. */
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { after, before, test } from "node:test";
import type { Stack } from "@pulumi/pulumi/automation/index.js";
import { runPreview } from "../support/preview-command.ts";
import { freePorts } from "../support/ports.ts";
import { createConsumerStack } from "../support/pulumi-project.ts";
import { temporaryFolder } from "../support/temporary.ts";

const folder = temporaryFolder();
let stack: Stack;
let ports: [number, number, number];

function program(port: string): string {
  return `import { RandomToken, SingleNode } from "@quorumkit/components";
const drawn = new RandomToken("drawn", {});
new SingleNode("node", {
  name: "lone",
  system: "coordinator",
  preset: "development",
  api: { port: ${port} },
  monitoring: { metricsPort: ${ports[1]} },
});
`;
}

before(async () => {
  ports = (await freePorts(3)) as typeof ports;
  stack = await createConsumerStack(folder.path, program(String(ports[0])).replace(/^const drawn.*$/m, ""), []);
  await stack.up({ color: "never" });
});

after(async () => {
  await stack.destroy({ color: "never" });
  folder[Symbol.dispose]();
});

test("reports a value that is known only during the update with its worst-case effect, and never as safe", async () => {
  await writeFile(join(folder.path, "index.ts"), program(`drawn.token.apply(() => ${ports[2]})`));
  const preview = await runPreview({ directory: folder.path, environment: stack.workspace.envVars }, "--stack", "test");
  assert.equal(preview.verdict, "unknown", preview.reason);
  assert.match(preview.reason, /api\.port is known only during the update/);
  assert.deepEqual(
    preview.options.filter(({ option }) => option === "api.port").map(({ after: value, effect }) => [value, effect]),
    [["(known only during the update)", "rolling in the worst case"]],
  );
  await stack.up({ color: "never" });
  const response = await fetch(`http://127.0.0.1:${ports[2]}/api/health`);
  assert.equal(response.status, 200);
});
