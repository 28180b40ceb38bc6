/** The package as users get it: installed from each source and compiled in a project, from `npm install` to `pulumi destroy`. */
import assert from "node:assert/strict";
import { chmod, mkdir, mkdtemp, readdir, readFile, realpath, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { version as releaseVersion } from "@quorumkit/schema/internal/version.ts";
import { run } from "../support/command.ts";
import { createConsumerProject, createRepository, packKit, type ConsumerProject } from "../support/packed-kit.ts";
import { freePorts } from "../support/ports.ts";
import { root } from "../support/toolchain.ts";

let folder: string;
/** Arguments for `npm install`. */
let sources: { tarball: string; "git URL": string };

before(async () => {
  folder = await realpath(await mkdtemp(join(tmpdir(), "quorumkit-consumer-")));
  for (const version of ["10", "11"]) {
    await mkdir(join(folder, `npm-${version}`));
    await run("npm", [
      "install",
      "--no-audit",
      "--no-fund",
      "--prefix",
      join(folder, `npm-${version}`),
      `npm@${version}`,
    ]);
  }
  sources = { tarball: await packKit(), "git URL": await createRepository(join(folder, "repository")) };
});

after(() => rm(folder, { recursive: true, force: true }));

/** As created by `pulumi new typescript`. */
const commonJs = {
  "package.json": JSON.stringify({
    name: "orders",
    main: "index.ts",
    devDependencies: { "@types/node": "^20", typescript: "^5.0.0" },
    dependencies: { "@pulumi/pulumi": "^3.0.0" },
  }),
  "Pulumi.yaml": "name: orders\nruntime:\n  name: nodejs\n  options:\n    packagemanager: npm\n",
  "tsconfig.json": JSON.stringify({
    compilerOptions: {
      strict: true,
      outDir: "bin",
      target: "es2020",
      module: "commonjs",
      moduleResolution: "node",
      sourceMap: true,
      experimentalDecorators: true,
      pretty: true,
      noFallthroughCasesInSwitch: true,
      noImplicitReturns: true,
      forceConsistentCasingInFileNames: true,
    },
    files: ["index.ts"],
  }),
};

const esm = {
  "package.json": JSON.stringify({
    name: "orders",
    type: "module",
    devDependencies: { "@types/node": "^24", typescript: "^5.0.0" },
    dependencies: { "@pulumi/pulumi": "^3.0.0" },
  }),
  "Pulumi.yaml": "name: orders\nmain: index.ts\nruntime: { name: nodejs, options: { typescript: false } }\n",
  "tsconfig.json": JSON.stringify({
    compilerOptions: { strict: true, noEmit: true, module: "nodenext", target: "es2024", types: ["node"] },
    files: ["index.ts"],
  }),
};

/** Returns args for a node with free ports and a name that is unique on this host. */
async function args(): Promise<string> {
  const [port = 0, metricsPort = 0] = await freePorts(2);
  const args = { name: `orders-${port}`, system: "coordinator", preset: "development" };
  return JSON.stringify({ ...args, api: { port }, monitoring: { metricsPort } });
}

async function program(): Promise<string> {
  return [
    'import { SingleNode } from "quorumkit";',
    `const orders = new SingleNode("orders", ${await args()});`,
    "export const address = orders.address;",
  ].join("\n");
}

async function install(project: ConsumerProject, source: string, version = "11"): Promise<void> {
  const npm = join(folder, `npm-${version}`, "node_modules", "npm", "bin", "npm-cli.js");
  await project.run("node", npm, "install", "--no-audit", "--no-fund", "--prefer-offline", source);
}

async function succeed(ended: Promise<{ code: number; stdout: string; stderr: string }>): Promise<string> {
  const { code, stdout, stderr } = await ended;
  assert.equal(code, 0, stdout + stderr);
  return stdout + stderr;
}

/** Deploys, sends a request and destroys. Pulumi must print no warnings. */
async function runLifecycle(project: ConsumerProject, diagnosis = /^ok +Write and read/m): Promise<void> {
  await succeed(project.pulumi("stack", "init", "test"));
  const printed = await succeed(project.pulumi("up", "--yes", "--skip-preview"));
  try {
    assert.doesNotMatch(printed, /warning/i);
    const address = (await project.pulumi("stack", "output", "address")).stdout.trim();
    const task = await fetch(`${address}/api/tasks`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: '{"type": "report"}',
    });
    assert.equal(task.status, 201, await task.text());
    assert.match(await project.run("npx", "quorumkit", "doctor", "--stack", "test"), diagnosis);
  } finally {
    // Simulates a different host, as in CI, where no program has installed the provider yet.
    project.env["PULUMI_HOME"] = join(project.directory, "..", "other-home");
    await project.run("npx", "quorumkit", "tools", "--stack", "test");
    await succeed(project.pulumi("destroy", "--yes", "--skip-preview", "--stack", "test"));
  }
}

for (const [version, source, format] of [
  ["10", "tarball", "CommonJS"],
  ["11", "tarball", "ESM"],
  ["10", "git URL", "ESM"],
  ["11", "git URL", "CommonJS"],
] as const) {
  test(`from a ${source} by npm ${version}, in a project of ${format}`, async () => {
    const project = await createConsumerProject({
      ...(format === "ESM" ? esm : commonJs),
      "index.ts": await program(),
    });
    try {
      await install(project, sources[source], version);
      await project.run("npx", "tsc", "--noEmit", "-p", ".");
      await runLifecycle(project);
    } finally {
      await project.remove();
    }
  });
}

// Not sampled, because these versions resolve the folders inside a package differently.
for (const version of ["10", "12"]) {
  test(`from a git URL by pnpm ${version}`, async (t) => {
    const project = await createConsumerProject({
      ...esm,
      "index.ts": await program(),
      "pnpm-workspace.yaml": "dangerouslyAllowAllBuilds: true\n",
    });
    t.after(project.remove);
    await project.run("npx", "--yes", `pnpm@${version}`, "add", sources["git URL"]);
    assert.equal(await project.run("node", "--print", 'require("quorumkit").SingleNode.name'), "SingleNode\n");
  });
}

for (const [docker, kubernetes] of [
  ["4.11.2", "4.25.0"],
  ["5", "4"],
]) {
  test(`shares the project's @pulumi/docker ${docker} and @pulumi/kubernetes ${kubernetes}`, async (t) => {
    // An SDK drops the args that it does not know, so this compares what it sends with what this repository's SDKs send.
    const text = `
import * as pulumi from "@pulumi/pulumi";
import { ComposeCluster, KubernetesCluster } from "quorumkit";
await pulumi.runtime.setMocks({
  newResource: ({ type, name, inputs }) => {
    if (/^(docker|kubernetes):/.test(type)) console.log(type, name, Object.keys(inputs).sort().join());
    return { id: name, state: inputs };
  },
  call: () => ({}),
}, "project", "stack", true);
new ComposeCluster("a", { name: "a", system: "coordinator", members: 3, target: { kind: "compose" } });
new KubernetesCluster("b", { name: "b", system: "coordinator", members: 3, target: { kind: "kubernetes" } });
`;
    const project = await createConsumerProject({ ...esm, "index.ts": text });
    t.after(project.remove);
    await project.run("npm", "install", "--save-exact", `@pulumi/docker@${docker}`, `@pulumi/kubernetes@${kubernetes}`);
    await install(project, sources.tarball);
    for (const name of ["docker", "kubernetes"]) assert.equal(await countSdkCopies(project, name), 1);
    await project.run("npx", "tsc", "-p", ".");
    const own = await run(process.execPath, ["--input-type=module"], {
      cwd: root,
      input: text.replace('"quorumkit"', '"@quorumkit/components"'),
    });
    assert.match(own, /:Container [^]*:StatefulSet |:StatefulSet [^]*:Container /);
    assert.deepEqual((await project.run("node", "index.ts")).split("\n").sort(), own.split("\n").sort());
  });
}

test("a running node moves to an explicit provider, with the default providers disabled", async (t) => {
  const text = await program();
  const project = await createConsumerProject({ ...esm, "index.ts": text });
  t.after(() => project.pulumi("destroy", "--yes", "--skip-preview").finally(project.remove));
  await install(project, sources.tarball);
  await succeed(project.pulumi("stack", "init", "test"));
  await succeed(project.pulumi("up", "--yes", "--skip-preview"));
  await succeed(project.pulumi("config", "set", "--path", "pulumi:disable-default-providers[0]", "*"));
  const explicit = text
    .replace("{ SingleNode }", "{ Provider, SingleNode }")
    .replace("});", '}, { providers: [new Provider("kit")] });');
  await writeFile(join(project.directory, "index.ts"), explicit);
  assert.match(
    await succeed(project.pulumi("up", "--yes", "--skip-preview")),
    /Resources:\s+\+ 1 created\s+\d+ unchanged/,
  );
});

test("quorumkit/aws compiles and loads if @pulumi/aws is installed", async () => {
  const text =
    'import { BackupBucket, EksCluster } from "quorumkit/aws";\nconsole.log(BackupBucket.name, EksCluster.name);';
  const project = await createConsumerProject({ ...commonJs, "index.ts": text, "module.mjs": text });
  try {
    await install(project, sources.tarball);
    await install(project, "@pulumi/aws@7.48.0");
    await project.run("npx", "tsc", "-p", ".");
    for (const file of ["bin/index.js", "module.mjs"]) {
      assert.equal((await project.run("node", file)).trim(), "BackupBucket EksCluster");
    }
  } finally {
    await project.remove();
  }
});

test("installs neither the node's web framework nor its p2p stack; invalid args do not compile", async () => {
  const wrong = [
    'import { SingleNode } from "quorumkit";',
    'new SingleNode("a", { name: "a", system: "coordinator", monitoring: { logLevel: "loud" } });',
    'new SingleNode("b", { name: "b" });',
  ];
  const project = await createConsumerProject({ ...esm, "index.ts": wrong.join("\n") });
  try {
    await install(project, sources.tarball);
    const installed = await readdir(join(project.directory, "node_modules"));
    assert.ok(installed.includes("quorumkit"));
    assert.ok(!(await readdir(join(project.directory, "node_modules", "@pulumi"))).includes("aws"));
    assert.deepEqual(
      installed.filter((name) => /^(?:fastify|@fastify|libp2p|@libp2p|@chainsafe|prom-client|pino)$/.test(name)),
      [],
    );
    await assert.rejects(project.run("npx", "tsc", "-p", "."), ({ message }: Error) => {
      assert.match(message, /index\.ts\(2,.*"loud"/);
      assert.match(message, /index\.ts\(3,.*\n.*'system' is missing/);
      return true;
    });
  } finally {
    await project.remove();
  }
});

test("works with the former names, a resource without a component, and the oldest SDK", async () => {
  const [port = 0, metricsPort = 0] = await freePorts(2);
  const project = await createConsumerProject({
    ...esm,
    "index.ts": `
import { strict as assert } from "node:assert";
import * as former from "@quorumkit/components";
import { readClusterSpec } from "@quorumkit/schema";
import { alertRules } from "@quorumkit/alerts";
import { dashboardsFor } from "@quorumkit/dashboards";
import * as quorumkit from "quorumkit";
import * as schema from "quorumkit/schema";
import * as alerts from "quorumkit/alerts";
import * as dashboards from "quorumkit/dashboards";

assert.equal(former.LocalCluster, quorumkit.LocalCluster);
assert.equal(readClusterSpec, schema.readClusterSpec);
assert.equal(alertRules, alerts.alertRules);
assert.equal(dashboardsFor, dashboards.dashboardsFor);

const directory = import.meta.dirname;
const node = new former.NodeProcess("lone", {
  configFile: \`\${directory}/node.yaml\`,
  config: {
    system: "coordinator",
    node: { id: "lone-${port}" },
    storage: { data_dir: \`\${directory}/data\` },
    api: { port: ${port} },
    monitoring: { metrics_port: ${metricsPort} },
  },
});
export const address = node.address;
`,
  });
  try {
    await project.run("npm", "install", "--no-audit", "--no-fund", "@pulumi/pulumi@3.142.0");
    await install(project, sources.tarball);
    assert.equal(await countSdkCopies(project), 1);
    await project.run("npx", "tsc", "-p", ".");
    // Doctor checks only the clusters of components.
    await runLifecycle(project, /^warning +Deployment +the stack test has no cluster/m);
  } finally {
    await project.remove();
  }
});

async function countSdkCopies({ directory }: ConsumerProject, name = "pulumi"): Promise<number> {
  const lock = JSON.parse(await readFile(join(directory, "package-lock.json"), "utf8")) as { packages: object };
  return Object.keys(lock.packages).filter((path) => path.endsWith(`node_modules/@pulumi/${name}`)).length;
}

test("works with the Automation API, an inline program, the newest SDK and a custom Pulumi home", async () => {
  const project = await createConsumerProject({
    "package.json": '{ "name": "orders", "type": "module" }',
    "main.ts": `
import { LocalWorkspace } from "@pulumi/pulumi/automation/index.js";
import { SingleNode } from "quorumkit";

const program = async () => ({ address: new SingleNode("orders", ${await args()}).address });
const pulumiHome = \`\${import.meta.dirname}/home\`;
const stack = await LocalWorkspace.createOrSelectStack({ stackName: "test", projectName: "orders", program }, { pulumiHome });
const { outputs } = await stack.up();
try {
  const answer = await fetch(\`\${outputs["address"]?.value}/api/v1/ready\`);
  console.log(await answer.text());
} finally {
  await stack.destroy();
}
`,
  });
  try {
    await install(project, "@pulumi/pulumi@latest");
    await install(project, sources.tarball);
    assert.equal(await countSdkCopies(project), 1);
    assert.match(await project.run("node", "main.ts"), /"ready":true/);
  } finally {
    await project.remove();
  }
});

test("explains the fix if Node.js is too old or the Pulumi home is not writable", async () => {
  const project = await createConsumerProject({ ...commonJs, "index.ts": await program() });
  try {
    await install(project, sources.tarball);
    await succeed(project.pulumi("stack", "init", "test"));

    // A file in place of the folder blocks even root.
    const home = join(project.directory, "home");
    await mkdir(join(home, "plugins"), { recursive: true });
    await writeFile(join(home, "plugins", `resource-quorumkit-v${releaseVersion}`), "");
    const refused = await preview(project, { PULUMI_HOME: home });
    assert.match(refused, /home\/plugins is not writable.*\(E[A-Z]+\).*add this line to Pulumi\.yaml: (plugins: .*\})/);
    const [, line = ""] = /Pulumi\.yaml: (plugins: .*\})/.exec(refused) ?? [];
    await writeFile(join(project.directory, "Pulumi.yaml"), `${commonJs["Pulumi.yaml"]}${line}\n`);
    const found = await preview(project, { PULUMI_HOME: home });
    assert.match(found, /\+ 10 to create/);
    assert.doesNotMatch(found, /warning/i);

    const bin = join(project.directory, "old");
    await mkdir(bin);
    await writeFile(join(bin, "old.cjs"), 'Object.defineProperty(process.versions, "node", { value: "20.0.0" });');
    const version = '[ "$*" != --version ] || { echo v20.0.0; exit; }';
    await writeFile(
      join(bin, "node"),
      `#!/bin/sh\n${version}\nexec "${process.execPath}" --require "${bin}/old.cjs" "$@"\n`,
    );
    await chmod(join(bin, "node"), 0o755);
    const old = await preview(project, { PATH: `${bin}:${project.env["PATH"] ?? ""}` });
    assert.match(old, /needs Node\.js 24 or newer.*\n\s*Fix: npm install --save-dev node@24/);
    assert.doesNotMatch(old, /bug in the provider/);
  } finally {
    await project.remove();
  }
});

async function preview(project: ConsumerProject, env: NodeJS.ProcessEnv): Promise<string> {
  const before = { ...project.env };
  Object.assign(project.env, env);
  const { stdout, stderr } = await project.pulumi("preview", "--stack", "test");
  Object.assign(project.env, before);
  return stdout + stderr;
}
