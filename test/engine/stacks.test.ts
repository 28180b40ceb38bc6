/** The project's stacks on the real Pulumi engine: each previews cleanly, and an invalid stack file reports all errors. */
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { systemNames, environmentNames } from "@quorumkit/schema";
import { createProject, type Project } from "../support/pulumi-project.ts";

const stackFiles = readdirSync(join(import.meta.dirname, "..", "..", "stacks"))
  .map((file) => /^Pulumi\.(.+)\.yaml$/.exec(file)?.[1])
  .filter((name) => name !== undefined);
let project: Project;

before(async () => {
  project = await createProject();
});

after(() => project.remove());

/** These need Docker, and are previewed and deployed in test/docker. */
const withDocker = ["coordinator-compose", "ollamamax-compose", "grape-compose", "maif-compose"];

/** These need a Kubernetes cluster, and are previewed and deployed in test/kubernetes. */
const withKubernetes = "prod-us-west";
const alsoWithKubernetes = [
  "coordinator-kubernetes",
  "local-west",
  "local-east",
  "local-north",
  "ollamamax-kubernetes",
  "grape-kubernetes",
  "maif-kubernetes",
  "prod-us-east",
  "prod-eu-west",
  "prod-global",
];

/** Clusters of local processes. */
const clusters = ["dev-cluster", "ollamamax-dev"];

test("there are stacks for each target, and one for each system and preset", () => {
  const wanted = systemNames.flatMap((system) => environmentNames.map((preset) => `${system}-${preset}`));
  const others = [
    "dev",
    "grape-dev",
    "grape-semantic",
    "maif-dev",
    ...clusters,
    ...withDocker,
    withKubernetes,
    ...alsoWithKubernetes,
  ];
  assert.deepEqual(stackFiles.toSorted(), [...others, ...wanted].toSorted());
});

describe("every stack previews without errors and warnings", { concurrency: 2 }, () => {
  const elsewhere = [...withDocker, withKubernetes, ...alsoWithKubernetes];
  for (const name of stackFiles.filter((file) => !elsewhere.includes(file))) {
    test(name, async () => {
      const { code } = await project.pulumi("stack", "init", name);
      assert.equal(code, 0);
      const preview = await project.pulumi("preview", "--stack", name);
      assert.equal(preview.code, 0, preview.text);
      // The stack, the component, its placement, three kinds of keys, the identity, its confirmation and a node. A cluster adds its
      // join token, members and further nodes. Backups add the bootstrap check, and the target and other fixed options one or two.
      const hasBackups = /-(?:production|high-availability)$/.test(name);
      const count = (clusters.includes(name) ? 14 : 9) + (name === "dev-cluster" ? 1 : 2) + (hasBackups ? 1 : 0);
      assert.match(preview.text, new RegExp(`Resources:\\n {4}\\+ ${count} to create`));
      assert.doesNotMatch(preview.text, /warning|error/i);
    });
  }
});

test("a Kubernetes stack reports a missing kubeconfig and how to fix it", async () => {
  assert.equal((await project.pulumi("stack", "init", withKubernetes)).code, 0);
  const kubeconfig = join(project.directory, "no-kubeconfig");
  const target = { kind: "kubernetes", kubernetes: { kubeconfig } };
  await project.write(withKubernetes, { cluster: { name: "orders", system: "coordinator", target } });
  const { code, text } = await project.pulumi("preview", "--stack", withKubernetes);
  assert.notEqual(code, 0);
  assert.match(text, /error: .*target\.kubernetes\.kubeconfig: .*no-kubeconfig.* Fix: /s);
  assert.doesNotMatch(text, /connection\.ts|unhandled/);
});

test("a bad stack file: five mistakes, five located messages, one error, no stack trace", async () => {
  await project.pulumi("stack", "init", "bad");
  await project.write(
    "bad",
    [
      "config:",
      "  quorumkit:cluster:",
      "    name: Bad_Name",
      "    system: coordinator",
      "    api:",
      "      port: 80800",
      "    fault_tolerance:",
      "      self_healing:",
      "        healing_interval: 5s",
      "    monitoring:",
      "      log_levle: debug",
      "    storage:",
      "      data_dir: relative/path",
    ].join("\n"),
  );
  const { code, text } = await project.pulumi("preview", "--stack", "bad");
  assert.notEqual(code, 0);
  assert.equal(
    text.slice(text.indexOf("Diagnostics:"), text.indexOf("Resources:")),
    [
      "Diagnostics:",
      "  pulumi:pulumi:Stack (quorumkit-bad):",
      "    error: pulumi.InputPropertiesError: stacks/Pulumi.bad.yaml has 5 problems:",
      '      stacks/Pulumi.bad.yaml:3:5 name: name must be a DNS label: lower-case letters, digits and inner hyphens, for example orders, got "Bad_Name"',
      "      stacks/Pulumi.bad.yaml:6:7 api.port: port must be between 1 and 65535, got 80800",
      "      stacks/Pulumi.bad.yaml:9:9 fault_tolerance.self_healing.healing_interval: healing_interval must be between 10s and 30m0s, got 5s",
      "      stacks/Pulumi.bad.yaml:11:7 monitoring.log_levle: log_levle is not an option of monitoring; did you mean log_level?",
      '      stacks/Pulumi.bad.yaml:13:7 storage.data_dir: data_dir must be an absolute path, for example /var/lib/quorumkit, got "relative/path"',
      "",
      "",
    ].join("\n"),
  );
});

test("a stack file without a cluster reports what is missing", async () => {
  await project.pulumi("stack", "init", "empty");
  await project.write("empty", "config: {}\n");
  const { code, text } = await project.pulumi("preview", "--stack", "empty");
  assert.notEqual(code, 0);
  assert.match(
    text,
    /stacks\/Pulumi\.empty\.yaml:1:1 quorumkit:cluster: quorumkit:cluster is required: set at least name and system/,
  );
});

test("a spec that is valid but unwise is previewed with a warning", async () => {
  await project.pulumi("stack", "init", "unwise");
  const self_healing = { monitoring_interval: "1m", healing_interval: "1m" };
  await project.write("unwise", {
    cluster: { name: "unwise", system: "coordinator", fault_tolerance: { self_healing } },
  });
  const { code, text } = await project.pulumi("preview", "--stack", "unwise");
  assert.equal(code, 0, text);
  assert.match(text, /warning: faultTolerance\.selfHealing\.healingInterval: .*monitoring_interval/);
});

test("applies overrides from a stack file, and warns if they change a field that the kit manages", async () => {
  await project.pulumi("stack", "init", "overridden");
  const cluster = { name: "overridden", system: "coordinator" };
  const patch = [{ op: "add", path: "/startTimeout", value: "90s" }];
  await project.write("overridden", {
    cluster,
    overrides: { process: { merge: { configFile: "/tmp/mine.yaml" }, patch } },
  });
  const { code, text } = await project.pulumi("preview", "--diff", "--stack", "overridden");
  assert.equal(code, 0, text);
  assert.match(text, /startTimeout *: "90s"/);
  assert.match(text, /configFile *: "\/tmp\/mine\.yaml"/);
  assert.match(text, /warning: overrides\.process\.configFile: quorumkit manages this property/);
});
