import assert from "node:assert/strict";
import { afterEach, test } from "node:test";
import * as pulumi from "@pulumi/pulumi";
import { afterReady } from "./children.ts";

class Node extends pulumi.CustomResource {
  declare readonly status: pulumi.Output<string>;

  constructor(name: string) {
    super("test:index:Node", name, { status: undefined });
  }
}

afterEach(() => pulumi.runtime.disconnect());

/** Typical user mocks, which return the inputs as the state. */
async function setMocks(id: string | undefined, preview: boolean): Promise<void> {
  const newResource = ({ inputs }: pulumi.runtime.MockResourceArgs) => ({ id, state: inputs as object });
  await pulumi.runtime.setMocks({ newResource, call: () => ({}) }, "project", "stack", preview);
}

async function inspectOutput(): Promise<{
  known: boolean;
  dependencies: pulumi.Resource[];
  resource: pulumi.Resource;
}> {
  const resource = new Node("node");
  const output = afterReady(resource, pulumi.output("http://127.0.0.1:8080"));
  const { isKnown, allResources } = output as unknown as {
    isKnown: Promise<boolean>;
    allResources: () => Promise<Set<pulumi.Resource>>;
  };
  return { known: await isKnown, dependencies: [...(await allResources())], resource };
}

for (const [what, id, preview, expected] of [
  ["an update", "id", false, true],
  ["an update of mocks without ids", undefined, false, true],
  ["a preview of what is there", "id", true, true],
  ["a preview of what isn't there yet", undefined, true, false],
] as const) {
  test(`${what}: the value is ${expected ? "known" : "unknown"}, and depends on the resource`, async () => {
    await setMocks(id, preview);
    const { known, dependencies, resource } = await inspectOutput();
    assert.equal(known, expected);
    assert.deepEqual(dependencies, [resource]);
  });
}
