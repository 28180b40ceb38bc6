/** Tests rules with the real promtool: each is valid, and fires or stays silent as expected. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { systemNames } from "@quorumkit/schema";
import type { AlertInput } from "@quorumkit/alerts";
import { allAlertKeys, promtoolFiles } from "../../alerts/testing/promtool.ts";
import { growingVolumesInput, regionInput, sampleInput, createSample } from "../../alerts/testing/sample.ts";
import { tryRun } from "../support/command.ts";
import { temporaryFolder } from "../support/temporary.ts";

/** Each system with all supporting services, a cluster with regions, and a single node, which has a different store. */
const samples: Readonly<Record<string, AlertInput>> = {
  ...Object.fromEntries(systemNames.map((system) => [system, sampleInput(system)])),
  "a region with standbys": regionInput("standby"),
  "a region of a stretched cluster": regionInput("stretched"),
  "model servers with GPUs": sampleInput("ollamamax", {
    target: { kind: "compose" },
    model_servers: { gpus: { count: 1 } },
  }),
  "growing volumes": growingVolumesInput(),
  "a lone node": sampleInput("coordinator", { members: 1 }),
};

describe("promtool test rules", () => {
  for (const [name, input] of Object.entries(samples)) {
    test(`every alert of ${name} fires and stays silent`, async () => {
      using folder = temporaryFolder();
      const files = promtoolFiles(createSample(input));
      const tests = files.map(({ key, rules, tests: write }) => {
        const path = join(folder.path, key.replaceAll("/", "-"));
        writeFileSync(`${path}.rules.yaml`, rules);
        writeFileSync(`${path}.test.yaml`, write(`${path}.rules.yaml`));
        return `${path}.test.yaml`;
      });
      const { code, stdout, stderr } = await tryRun("promtool", ["test", "rules", ...tests]);
      assert.equal(code, 0, `${stdout}${stderr}`);
      assert.equal(stdout.match(/SUCCESS/g)?.length, files.length);
    });
  }

  test("each alert is in one of the samples", () => {
    const tested = new Set<string>(
      Object.values(samples).flatMap((input) => promtoolFiles(createSample(input)).map(({ key }) => key)),
    );
    const known = allAlertKeys(createSample(sampleInput("coordinator")));
    assert.deepEqual([...tested].sort(), [...known].sort());
  });
});
