import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { claimDirectory } from "../core/ownership.ts";
import { getComponentUrn, describeMovedComponent, findCreatorComponent } from "./moved-component.ts";

const compose = "urn:pulumi:prod::shop::quorumkit:compose:ComposeCluster";

test("derives a resource's component from its URN", () => {
  assert.equal(getComponentUrn(`${compose}$quorumkit:docker:DockerHost::orders-host`), `${compose}::orders`);
  assert.equal(getComponentUrn(`${compose}$quorumkit:host:NodeConfigFile::a-1-a-1-config`, "a-1"), `${compose}::a-1`);
  const files = `${compose}$quorumkit:docker:ServiceFiles::orders-prometheus-files-etc-prometheus`;
  assert.equal(getComponentUrn(files, "prometheus"), `${compose}::orders`);
  assert.equal(
    getComponentUrn(`${compose}$quorumkit:docker:DockerHost::my-files-app-host`),
    `${compose}::my-files-app`,
  );
  const wrapped = "urn:pulumi:prod::shop::my:own:Shop$quorumkit:single-node:SingleNode";
  assert.equal(getComponentUrn(`${wrapped}$quorumkit:host:NodeConfigFile::orders-config`), `${wrapped}::orders`);
});

test("finds a container's component in the ownership record next to its files", async (t) => {
  const home = await mkdtemp(join(tmpdir(), "quorumkit-moved-"));
  t.after(() => rm(home, { recursive: true }));
  const container = { name: "prod-a", running: true, ports: [], labels: { "quorumkit.service": "a" } };
  const hostPaths = { "/etc/ca.crt": "/srv/ca.crt", "/etc/quorumkit": join(home, "config") };
  assert.equal(await findCreatorComponent({ ...container, hostPaths }), undefined);
  await claimDirectory(join(home, "config.owner"), `${compose}$quorumkit:host:NodeConfigFile::orders-a-config`);
  assert.equal(await findCreatorComponent({ ...container, hostPaths }), `${compose}::orders`);
  assert.equal(await findCreatorComponent(container), undefined);
});

test("suggests the full alias if the old URN is known, and none for a lost state", () => {
  const names = ["prod-b", "prod-a"];
  const moved = describeMovedComponent(names, `${compose}::new`, `${compose}::old`);
  assert.match(moved, /^prod-a, prod-b already exist, created by urn:.*::old\..*add its old URN to its options/);
  assert.ok(moved.includes(`aliases: ["${compose}::old"]`));
  const unknown = describeMovedComponent(names, `${compose}::new`, undefined);
  assert.ok(unknown.includes(`aliases: ["${compose}::<old name>"]`) && unknown.includes("pulumi stack --show-urns"));
  const lost = describeMovedComponent(names, `${compose}::new`, `${compose}::new`);
  assert.doesNotMatch(lost, /aliases/);
  for (const text of [moved, unknown, lost]) assert.match(text, /docker rm --force prod-a prod-b/);
});
