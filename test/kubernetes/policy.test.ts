/**
 * The policy pack with the real engine: valid stacks pass, and violations are rejected by rule name before anything is
 * created.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { access, mkdir, mkdtemp, readFile, realpath, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { parse, stringify } from "yaml";
import type { PlannedObject } from "../../components/targets/kubernetes/object.ts";
import { getRequiredMaterials, planKubernetes, resolveObjects } from "../../components/targets/kubernetes/plan.ts";
import { certificateSubjects } from "../../components/targets/kubernetes/preflight.ts";
import { readPlainStack } from "../../components/plan/stack-file/plain-stack.ts";
import { createProject, type Project, pulumiEnvironment } from "../support/pulumi-project.ts";
import { root } from "../support/toolchain.ts";

const minutes = 60_000;
const pack = join(root, "policy");
const rule = "election-timeout-at-least-five-heartbeats";

interface PulumiResult {
  code: number;
  text: string;
}

describe("stacks of this repository", () => {
  let project: Project;

  before(async () => {
    project = await createProject();
  });

  after(() => project.remove());

  test("pass: a single node and a three-node cluster", { timeout: 5 * minutes }, async () => {
    for (const stack of ["dev", "dev-cluster"]) {
      const initialized = await project.pulumi("stack", "init", stack);
      assert.equal(initialized.code, 0, initialized.text);
      const { code, text } = await project.pulumi("preview", "--stack", stack, "--policy-pack", pack);
      assert.equal(code, 0, text);
      assert.match(text, /quorumkit@v\d+\.\d+\.\d+/);
      assert.doesNotMatch(text, /\[(?:mandatory|advisory)\]|warning: (?!using pulumi-)/);
    }
  });
});

describe("resources that other programs create", () => {
  let directory: string;

  before(
    async () => {
      directory = await realpath(await mkdtemp(join(tmpdir(), "quorumkit-policy-")));
      for (const name of ["node_modules", "components", "schema", "alerts", "dashboards", "package.json"]) {
        await symlink(join(root, name), join(directory, name));
      }
      await mkdir(join(directory, "backend"));
      await writeFile(
        join(directory, "Pulumi.yaml"),
        stringify({
          name: "written",
          main: "index.ts",
          runtime: { name: "nodejs", options: { typescript: false } },
          plugins: { providers: [{ name: "quorumkit", path: "components/provider" }] },
        }),
      );
      const initialized = await pulumi("stack", "init", "test");
      assert.equal(initialized.code, 0, initialized.text);
    },
    { timeout: 2 * minutes },
  );

  after(() => rm(directory, { recursive: true, force: true }));

  const pulumi = (...args: string[]): Promise<PulumiResult> =>
    new Promise((resolve) => {
      const env = { ...process.env, ...pulumiEnvironment(directory) };
      const options = { cwd: directory, env, maxBuffer: 64 * 1024 * 1024 };
      execFile("pulumi", [...args, "--non-interactive", "--color", "never"], options, (error, stdout, stderr) => {
        resolve({ code: error === null ? 0 : typeof error.code === "number" ? error.code : 1, text: stdout + stderr });
      });
    });

  /** Writes a third-party program that creates these objects. A provider that renders files needs no Kubernetes cluster. */
  async function writeObjects(objects: readonly PlannedObject[]): Promise<void> {
    await writeFile(join(directory, "objects.json"), JSON.stringify(objects));
    const library = join(root, "node_modules", "@pulumi", "kubernetes", "index.js");
    const text = `
import { readFileSync } from "node:fs";
import kubernetes from ${JSON.stringify(library)};

const provider = new kubernetes.Provider("files", { renderYamlToDirectory: ${JSON.stringify(rendered())} });
for (const { key, manifest } of JSON.parse(readFileSync("objects.json", "utf8"))) {
  const [version, group = "core"] = manifest.apiVersion.split("/").reverse();
  new kubernetes[group.split(".")[0]][version][manifest.kind](key, manifest, { provider });
}
`;
    await writeFile(join(directory, "index.ts"), text);
  }

  const rendered = () => join(directory, "rendered");

  /** Lists a stack's resources other than the stack itself and its providers. */
  async function listCreatedResources(): Promise<string[]> {
    const { text } = await pulumi("stack", "export");
    const { deployment } = JSON.parse(text) as { deployment: { resources?: { type: string }[] } };
    return (deployment.resources ?? []).map(({ type }) => type).filter((type) => !type.startsWith("pulumi:"));
  }

  test("the objects of prod-us-west pass", { timeout: 5 * minutes }, async () => {
    await writeObjects(await productionObjects());
    const { code, text } = await pulumi("preview", "--stack", "test", "--policy-pack", pack);
    assert.equal(code, 0, text);
    assert.match(text, /quorumkit@v/);
    assert.doesNotMatch(text, /\[mandatory\]/);
  });

  test("the rule rejects a manually edited file, and nothing is created", { timeout: 5 * minutes }, async () => {
    const objects = await productionObjects();
    const cold = objects.find(({ key }) => key === "config-cold");
    assert.ok(cold);
    const { data } = cold.manifest as unknown as { data: Record<string, string> };
    const options = parse(data["node.yaml"] ?? "") as { consensus: Record<string, string> };
    options.consensus["heartbeat_interval"] = "900ms";
    data["node.yaml"] = stringify(options);
    await writeObjects(objects);
    const { code, text } = await pulumi("up", "--yes", "--stack", "test", "--policy-pack", pack);
    assert.notEqual(code, 0, text);
    assert.match(text, new RegExp(`\\[mandatory\\].*${rule}.*ConfigMap: config-cold`));
    assert.match(text, /consensus\.election_timeout 2s must be at least 5x consensus\.heartbeat_interval 900ms/);
    assert.match(text, /want at least 4\.5s/);
    await assert.rejects(access(rendered()));
    assert.deepEqual(await listCreatedResources(), []);
  });

  test("rejects what a node cannot detect on its own, and starts no node", { timeout: 5 * minutes }, async () => {
    const config = {
      system: "grape",
      node: { id: "grape-1" },
      cluster: { name: "grape" },
      storage: { data_dir: join(directory, "data") },
      vectors: { replication_factor: 3 },
    };
    const configFile = join(directory, "node", "node.yaml");
    await writeFile(
      join(directory, "index.ts"),
      `
import { NodeProcess } from "@quorumkit/components";
new NodeProcess("grape-1", ${JSON.stringify({ configFile, config })});
`,
    );
    const { code, text } = await pulumi("up", "--yes", "--stack", "test", "--policy-pack", pack);
    assert.notEqual(code, 0, text);
    assert.match(text, /\[mandatory\].*vector-copies-within-members.*NodeProcess: grape-1/);
    await assert.rejects(readFile(configFile));
    assert.deepEqual(await listCreatedResources(), []);
  });
});

/** Returns the stack's objects, with fake secrets. */
async function productionObjects(): Promise<PlannedObject[]> {
  const path = join("stacks", "Pulumi.prod-us-west.yaml");
  const { cluster, overrides } = readPlainStack(path, await readFile(join(root, path), "utf8"), root);
  // The stack names its buckets by region.
  const backup = { storage: { type: "s3", bucket: "coordinator-backups", region: "us-west-2" } } as const;
  const { value: plan, errors } = planKubernetes({ ...cluster, members: 3, regions: {}, backup }, undefined, overrides);
  assert.deepEqual(errors, []);
  assert.ok(plan);
  const { secretNames } = getRequiredMaterials(plan);
  const certificates = certificateSubjects(plan).flatMap(({ id }) => [`certificate/${id}`, `certificate-key/${id}`]);
  const names = [...secretNames, "certificate-authority", ...certificates];
  return resolveObjects(plan, Object.fromEntries(names.map((name) => [name, `made up for ${name}`])));
}
