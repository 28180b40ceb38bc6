import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryFolder } from "../../../test/support/temporary.ts";
import { findOutdatedPlugin, findEndpointMismatch, isSameEndpoint, type EndpointInputs } from "./provider-endpoint.ts";

const dockerHost = "unix:///srv/docker.sock";
const contexts: Record<string, string> = { same: dockerHost, other: "unix:///srv/other.sock" };
const engine = { endpoint: (context = "") => Promise.resolve(contexts[context]) };

function find(more: Partial<EndpointInputs> = {}, env: NodeJS.ProcessEnv = {}): Promise<string | undefined> {
  return findEndpointMismatch(engine, { dockerHost, option: "target.compose.docker_host", ...more }, env);
}

test("the kit's own provider uses the spec's engine, regardless of DOCKER_HOST", async () => {
  assert.equal(await find({}, { DOCKER_HOST: "unix:///srv/other.sock", DOCKER_CONTEXT: "" }), undefined);
});

test("requires DOCKER_CONTEXT to point to the same engine", async () => {
  assert.equal(await find({}, { DOCKER_CONTEXT: "same" }), undefined);
  assert.match(
    (await find({}, { DOCKER_CONTEXT: "other" })) ?? "",
    /^Pulumi's Docker provider uses the context other from DOCKER_CONTEXT, which points to unix:\/\/\/srv\/other\.sock.*docker_host is unix:\/\/\/srv\/docker\.sock\. Unset DOCKER_CONTEXT, or set target\.compose\.docker_host to unix:\/\/\/srv\/other\.sock$/,
  );
  assert.match((await find({}, { DOCKER_CONTEXT: "none" })) ?? "", /none from DOCKER_CONTEXT, which does not exist/);
});

test("requires a supplied provider to point to the same engine", async () => {
  assert.equal(await find({ provider: { host: dockerHost } }), undefined);
  assert.match(
    (await find({ provider: { host: "unix:///srv/other.sock" } })) ?? "",
    /Docker provider points to unix:.*other/,
  );
  assert.match((await find({ provider: {} })) ?? "", /Docker provider points to unix:\/\/\/var\/run\/docker\.sock/);
  assert.equal(await find({ provider: {} }, { DOCKER_HOST: dockerHost }), undefined);
  assert.match(
    (await find({ provider: { host: dockerHost }, providerContext: "other" })) ?? "",
    /the component's Docker provider uses the context other,/,
  );
  assert.equal(await find({ provider: {}, providerContext: "same" }, { DOCKER_CONTEXT: "other" }), undefined);
});

test("warns if the engine is too new for a locally built provider", async () => {
  using folder = temporaryFolder();
  const warn = (oldest: string, path = folder.path) =>
    findOutdatedPlugin({ getMinApiVersion: () => Promise.resolve(oldest) }, dockerHost, { PATH: `/nowhere:${path}` });
  assert.equal(await warn("1.44"), undefined);
  await writeFile(join(folder.path, "pulumi-resource-docker"), "", { mode: 0o755 });
  assert.match((await warn("1.44")) ?? "", /^Docker Engine requires API version 1\.44 or later, but \S+ uses 1\.41/);
  assert.equal(await warn("1.24"), undefined);
});

test("treats two paths to one socket as the same endpoint", () => {
  assert.equal(isSameEndpoint("unix:///proc/self/../version", "unix:///proc/version"), true);
  assert.equal(isSameEndpoint("unix:///nowhere/a.sock", "unix:///nowhere/b.sock"), false);
  assert.equal(isSameEndpoint("tcp://a:1", "tcp://a:1"), true);
});
