import assert from "node:assert/strict";
import { symlinkSync } from "node:fs";
import { delimiter, join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { hasLanguageHost, locateEngine, locateEtcd, locatePlugin, locatePulumi, findOnPath } from "./locate.mjs";
import { locateCompose, locateDockerCli, locateKubernetes, getKubernetesOverride } from "../testing/locate.mjs";
import { ollamaTool } from "./workloads/inference/engine.mjs";
import { temporaryFolder, writeFile } from "../testing/temporary.mjs";

const minimumVersion = "3.200.0";
const cli = (/** @type {string} */ version) => `#!/bin/sh\necho ${version}\n`;

/**
 * @param {string} folder
 * @param {string[]} path
 */
function environment(folder, ...path) {
  const folders = [...path.map((name) => join(folder, name)), "/usr/bin", "/bin"];
  return { PATH: folders.join(delimiter), HOME: join(folder, "home"), PULUMI_HOME: join(folder, "home", ".pulumi") };
}

test("prefers the CLI on PATH to the one in Pulumi's home folder", async (context) => {
  const folder = temporaryFolder(context, { "a/pulumi": cli("v3.220.0"), "home/.pulumi/bin/pulumi": cli("v3.259.0") });
  assert.deepEqual(await locatePulumi({ env: environment(folder, "a"), minimumVersion }), {
    path: join(folder, "a", "pulumi"),
    version: "v3.220.0",
    where: "on PATH",
  });
  assert.equal(
    (await locatePulumi({ env: environment(folder), minimumVersion }))?.path,
    join(folder, "home/.pulumi/bin/pulumi"),
  );
});

test("skips and reports a CLI that is too old or broken", async (context) => {
  const folder = temporaryFolder(context, {
    "old/pulumi": cli("v3.99.0"),
    "broken/pulumi": "#!/bin/sh\nexit 3\n",
    "good/pulumi": cli("v3.200.0"),
  });
  /** @type {string[]} */
  const rejected = [];
  const onRejected = (/** @type {string} */ message) => rejected.push(message);
  const found = await locatePulumi({ env: environment(folder, "old", "broken", "good"), minimumVersion, onRejected });
  assert.equal(found?.path, join(folder, "good", "pulumi"));
  assert.deepEqual(rejected, [
    `${join(folder, "old", "pulumi")} is not used: it is v3.99.0, older than 3.200.0`,
    `${join(folder, "broken", "pulumi")} is not used: it fails to run: exit code 3`,
  ]);
});

test("the wrapper never finds itself", async (context) => {
  const folder = temporaryFolder(context, { "node_modules/.bin/pulumi": cli("v3.259.0"), "linked/keep": "" });
  symlinkSync(fileURLToPath(new URL("../bin/pulumi.mjs", import.meta.url)), join(folder, "linked", "pulumi"));
  const env = environment(folder, "node_modules/.bin", "linked");
  assert.deepEqual(findOnPath("pulumi", { PATH: env.PATH.replace(/:\/usr\/bin.*/, "") }), []);
});

test("the language host is found beside the CLI, through a link, or on PATH", (context) => {
  const folder = temporaryFolder(context, {
    "whole/pulumi": cli("v3.259.0"),
    "whole/pulumi-language-nodejs": "#!/bin/sh\n",
    "alone/pulumi": cli("v3.259.0"),
    "links/keep": "",
  });
  symlinkSync(join(folder, "whole", "pulumi"), join(folder, "links", "pulumi"));
  const none = { PATH: join(folder, "alone") };
  assert.ok(hasLanguageHost(join(folder, "whole", "pulumi"), none));
  assert.ok(hasLanguageHost(join(folder, "links", "pulumi"), none));
  assert.ok(!hasLanguageHost(join(folder, "alone", "pulumi"), none));
  assert.ok(hasLanguageHost(join(folder, "alone", "pulumi"), { PATH: join(folder, "whole") }));
});

test("a plugin is found on PATH or in Pulumi's folder at the version or later", (context) => {
  const name = "pulumi-resource-docker";
  const folder = temporaryFolder(context, { [`bin/${name}`]: "#!/bin/sh\n" });
  const env = { PATH: "", PULUMI_HOME: join(folder, "home") };
  assert.equal(locatePlugin(name, "4.11.2", env), undefined);
  assert.equal(locatePlugin(name, "4.11.2", { ...env, PATH: join(folder, "bin") }), join(folder, "bin", name));
  writeFile(join(folder, "home/plugins/resource-docker-v4.5.0", name), "#!/bin/sh\n");
  assert.equal(locatePlugin(name, "4.11.2", env), undefined);
  const installed = join(folder, "home/plugins/resource-docker-v4.11.2");
  writeFile(join(installed, name), "#!/bin/sh\n");
  assert.equal(locatePlugin(name, "4.11.2", env), join(installed, name));
});

const etcd = (/** @type {string} */ version) => `#!/bin/sh\necho "etcd Version: ${version}"\necho "Git SHA: 1.2.3"\n`;

test("finds the first etcd 3.6 on PATH that has its tools next to it", async (context) => {
  const folder = temporaryFolder(context, {
    "old/etcd": etcd("3.5.21"),
    "alone/etcd": etcd("3.6.1"),
    "good/etcd": etcd("3.6.4"),
    "good/etcdctl": "#!/bin/sh\n",
    "good/etcdutl": "#!/bin/sh\n",
  });
  /** @type {string[]} */
  const rejected = [];
  const onRejected = (/** @type {string} */ message) => rejected.push(message);
  const env = environment(folder, "old", "alone", "good");
  assert.equal(await locateEtcd({ env, minorVersion: "3.6", onRejected }), join(folder, "good", "etcd"));
  assert.deepEqual(rejected, [
    `${join(folder, "old", "etcd")} is not used: it is 3.5.21, not 3.6`,
    `${join(folder, "alone", "etcd")} is not used: its directory has no etcdctl and no etcdutl`,
  ]);
});

test("falls back to the previous etcd if PATH has none, unless it is in the cache", async (context) => {
  const folder = temporaryFolder(context, {
    "before/etcd": etcd("3.6.1"),
    "path/etcd": etcd("3.6.4"),
    "cache/quorumkit/tools/etcd-3/etcd": etcd("3.6.1"),
  });
  const env = { ...environment(folder), XDG_CACHE_HOME: join(folder, "cache") };
  const before = join(folder, "before", "etcd");
  const wanted = { env, minorVersion: "3.6", tools: [], before };
  assert.equal(await locateEtcd(wanted), before);
  assert.equal(await locateEtcd({ ...wanted, before: join(folder, "removed") }), undefined);
  assert.equal(await locateEtcd({ ...wanted, before: join(folder, "cache/quorumkit/tools/etcd-3/etcd") }), undefined);
  assert.equal(await locateEtcd({ ...wanted, env: environment(folder, "path") }), join(folder, "path", "etcd"));
});

test("uses QUORUMKIT_ETCD or rejects it with the reason, and tries nothing else", async (context) => {
  const folder = temporaryFolder(context, { "good/etcd": etcd("3.6.4"), "new/etcd": etcd("3.7.0") });
  const locate = (/** @type {string} */ named) =>
    locateEtcd({ env: { ...environment(folder), QUORUMKIT_ETCD: named }, minorVersion: "3.6" });
  assert.equal(await locate(join(folder, "good", "etcd")), join(folder, "good", "etcd"));
  await assert.rejects(locate(join(folder, "new", "etcd")), /QUORUMKIT_ETCD is \S+etcd, but it is 3\.7\.0, not 3\.6/);
  await assert.rejects(locate(join(folder, "none")), /QUORUMKIT_ETCD is \S+none, but it fails to run/);
});

test("prefers the Docker CLI's Compose plugin to one on PATH, if it is new enough", async (context) => {
  const folder = temporaryFolder(context, {
    "docker/cli-plugins/docker-compose": cli("2.30.3"),
    "old/cli-plugins/docker-compose": cli("2.20.0"),
    "bin/docker-compose": cli("v2.40.0"),
  });
  /** @param {string} config */
  const locate = (config) => {
    const env = { ...environment(folder, "bin"), DOCKER_CONFIG: join(folder, config) };
    return locateCompose({ env: { ...env, PATH: join(folder, "bin") }, minimumVersion: "2.24.0", onRejected });
  };
  /** @type {string[]} */
  const rejected = [];
  const onRejected = (/** @type {string} */ message) => rejected.push(message);
  assert.equal(await locate("docker"), join(folder, "docker", "cli-plugins", "docker-compose"));
  assert.deepEqual(rejected, []);
  // This host may have a system-wide Compose plugin.
  const other = await locate("old");
  assert.ok(other !== undefined && other !== join(folder, "old", "cli-plugins", "docker-compose"));
  assert.match(rejected[0] ?? "", /old.* is not used: it is 2\.20\.0, older than 2\.24\.0/);
});

test("rejects an outdated Docker CLI that is set explicitly, and skips one on PATH", async (context) => {
  const folder = temporaryFolder(context, {
    "old/docker": cli("Docker version 20.10.24+dfsg1, build 5d6db84"),
    "new/docker": cli("Docker version 28.2.2, build e6534b4"),
  });
  const minimumVersion = "25.0.0";
  const PATH = ["old", "new"].map((name) => join(folder, name)).join(delimiter);
  assert.equal(await locateDockerCli({ env: { PATH }, minimumVersion }), join(folder, "new", "docker"));
  assert.equal(await locateDockerCli({ env: { PATH: join(folder, "old") }, minimumVersion }), undefined);
  const env = { PATH, QUORUMKIT_DOCKER_CLI: join(folder, "old", "docker") };
  await assert.rejects(locateDockerCli({ env, minimumVersion }), /it is 20\.10\.24, older than 25\.0\.0/);
});

test("finds the first API server on PATH with the right version and the other programs next to it", async (context) => {
  const folder = temporaryFolder(context, {
    "old/kube-apiserver": cli("Kubernetes v1.32.1"),
    "alone/kube-apiserver": cli("Kubernetes v1.33.0"),
    "good/kube-apiserver": cli("Kubernetes v1.33.2"),
    "good/kubelet": "#!/bin/sh\n",
  });
  /** @type {string[]} */
  const rejected = [];
  const onRejected = (/** @type {string} */ message) => rejected.push(message);
  const PATH = ["old", "alone", "good"]
    .map((name) => join(folder, name))
    .concat("/usr/bin", "/bin")
    .join(delimiter);
  const programs = ["kube-apiserver", "kubelet"];
  assert.equal(
    await locateKubernetes({ env: { PATH }, minorVersion: "1.33", programs, onRejected }),
    join(folder, "good"),
  );
  assert.deepEqual(rejected, [
    `${join(folder, "old", "kube-apiserver")} is not used: it is 1.32.1, not 1.33`,
    `${join(folder, "alone", "kube-apiserver")} is not used: its directory has no kubelet`,
  ]);
});

test("uses QUORUMKIT_KUBERNETES for the programs that it has, and rejects a missing folder", (context) => {
  const folder = temporaryFolder(context, { "bin/kubelet": "#!/bin/sh\n", "bin/kubectl": "#!/bin/sh\n" });
  const env = { QUORUMKIT_KUBERNETES: join(folder, "bin") };
  assert.equal(getKubernetesOverride(["kubelet", "kubectl"], env), join(folder, "bin"));
  assert.equal(getKubernetesOverride(["kubelet", "coredns"], env), undefined);
  assert.equal(getKubernetesOverride(["kubelet"], {}), undefined);
  assert.throws(
    () => getKubernetesOverride(["kubelet"], { QUORUMKIT_KUBERNETES: join(folder, "none") }),
    /QUORUMKIT_KUBERNETES is \S+none, which does not exist/,
  );
});

test("reads the version of the Ollama executable, not of a running server", async (context) => {
  const ollama = (/** @type {string} */ version) => `#!/bin/sh
if [ "$OLLAMA_HOST" = 127.0.0.1:11434 ]; then echo "ollama version is 0.99.0"; exit; fi
echo "Warning: could not connect to a running Ollama instance"
echo "Warning: client version is ${version}"
`;
  const folder = temporaryFolder(context, { "old/ollama": ollama("0.5.13"), "good/ollama": ollama("0.11.4") });
  const env = { ...environment(folder, "old", "good"), OLLAMA_HOST: "127.0.0.1:11434" };
  /** @type {string[]} */
  const rejected = [];
  const onRejected = (/** @type {string} */ message) => rejected.push(message);
  const found = await locateEngine(ollamaTool, { env, onRejected });
  assert.equal(found, join(folder, "good", "ollama"));
  assert.equal(rejected.length, 1);
  await assert.rejects(
    locateEngine(ollamaTool, { env: { ...env, QUORUMKIT_OLLAMA: join(folder, "old", "ollama") } }),
    /QUORUMKIT_OLLAMA/,
  );
});
