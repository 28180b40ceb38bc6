/** kubectl accepts what `quorumkit render` writes, on a real cluster that does not have the namespace yet. */
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { run } from "../support/command.ts";
import { type Kubernetes, startKubernetes } from "../support/kubernetes/cluster.ts";
import { temporaryFolder } from "../support/temporary.ts";
import { root } from "../support/toolchain.ts";

let kubernetes: Kubernetes;

before(async () => {
  kubernetes = await startKubernetes({ nodes: 1, images: [] });
});

after(() => kubernetes.stop());

/** The arguments of each `kubectl apply`, by cluster name. */
const applyVariants: Record<string, (output: string) => string[][]> = {
  directories: (output) => [["-f", output, "-f", join(output, "secrets")]],
  recursive: (output) => [["--server-side", "-R", "-f", output]],
  kustomize: (output) => [
    ["-f", join(output, "namespace.yaml"), "-f", join(output, "secrets")],
    ["--server-side", "-k", output],
  ],
};

for (const [name, commands] of Object.entries(applyVariants)) {
  test(`kubectl applies every object: ${name}`, async () => {
    using folder = temporaryFolder();
    const output = join(folder.path, "manifests");
    const cluster = { name, system: "ollamamax", members: 3, target: { kind: "kubernetes" } };
    await writeFile(
      join(folder.path, "Pulumi.test.yaml"),
      JSON.stringify({ config: { "quorumkit:cluster": cluster } }),
    );
    const render = [join(root, "cli", "quorumkit.mjs"), "render", "--stack", "test", "--output", output, "--json"];
    const { objects } = JSON.parse(await run(process.execPath, render, { cwd: folder.path })) as { objects: unknown[] };
    const applied = new Set<string>();
    for (const args of commands(output)) {
      const { code, stdout, stderr } = await kubernetes.tryKubectl(["apply", "--output", "name", ...args]);
      assert.deepEqual({ code, stderr }, { code: 0, stderr: "" });
      for (const object of stdout.trim().split("\n")) applied.add(object);
    }
    assert.equal(applied.size, objects.length);
    await kubernetes.kubectl("delete", "namespace", name, "--wait=false");
  });
}
