import assert from "node:assert/strict";
import { afterEach, test } from "node:test";
import * as pulumi from "@pulumi/pulumi";
import { layer } from "@quorumkit/schema";
import { recordResources, resolveOutput } from "../../test/engine/mocks.ts";
import { ComposeCluster, KubernetesCluster, LocalCluster, SingleNode } from "../index.ts";
import { hide } from "../plan/args/secrets.ts";
import { secretSignature, signatureKey } from "../provider/core/values.ts";

afterEach(() => pulumi.runtime.disconnect());

const base = { name: "orders", system: "coordinator" };
const targets = {
  SingleNode: (args: object) => new SingleNode("a", layer(base, { ...args }) as never),
  LocalCluster: (args: object) => new LocalCluster("a", layer({ ...base, members: 3 }, { ...args }) as never),
  ComposeCluster: (args: object) => new ComposeCluster("a", layer({ ...base, members: 3 }, { ...args }) as never),
  KubernetesCluster: (args: object) => new KubernetesCluster("a", layer({ ...base, members: 3 }, { ...args }) as never),
};

/** Sets ordinary options to secrets that contain `word`. */
function secretsWith(word: string) {
  const storage = { type: "s3", bucket: hide(`${word}-copies`), endpoint: hide(`https://${word}.internal:9443`) };
  return {
    backup: { enabled: true, storage: { ...storage, prefix: hide(`${word.toUpperCase()}/nightly`) } },
    placement: { labels: { owner: hide(word) } },
  };
}

/** Returns everything that the state would show in plain text. Config checksums are shown regardless of secrets. */
async function getPlainState(create: (args: object) => pulumi.ComponentResource, args: object) {
  const resources = await recordResources();
  const component = create(args);
  const outputs: Record<string, unknown> = {};
  for (const [name, output] of Object.entries(component)) {
    if (!pulumi.Output.isInstance(output)) continue;
    outputs[name] = (await pulumi.isSecret(output)) ? "[secret]" : await resolveOutput(output);
  }
  await pulumi.runtime.disconnect();
  const inputs = resources.toSorted((a, b) => a.name.localeCompare(b.name));
  const text = JSON.stringify({ inputs, outputs }, (_, value: Record<string, unknown> | null) =>
    value?.[signatureKey] === secretSignature ? "[secret]" : value,
  );
  return { outputs, whole: JSON.parse(text.replace(/\b[\da-f]{12,64}\b/g, "checksum")) as unknown };
}

for (const [name, create] of Object.entries(targets)) {
  test(`encrypted-option-hides-outputs: ${name} hides the values that contain a secret, and no other output`, async () => {
    const one = await getPlainState(create, secretsWith("walnut"));
    const other = await getPlainState(create, secretsWith("quince"));
    assert.deepEqual(one.whole, other.whole);
    const hidden = Object.keys(one.outputs).filter((output) => one.outputs[output] === "[secret]");
    assert.deepEqual(
      hidden.filter((output) => !/Token|Password/.test(output)),
      [],
    );
  });
}

test("hides an output that contains the secret", async () => {
  const { outputs } = await getPlainState(targets.SingleNode, { storage: { dataDir: pulumi.secret("/srv/walnut") } });
  assert.deepEqual([outputs["dataDirectory"], outputs["address"]], ["[secret]", "http://127.0.0.1:8080"]);
});

test("hides everything derived from the plan if a secret cannot be tracked", async () => {
  for (const args of [{ api: { port: pulumi.secret(8123) } }, { storage: { dataDir: pulumi.secret("/db") } }]) {
    assert.equal((await getPlainState(targets.SingleNode, args)).outputs["address"], "[secret]");
  }
});
