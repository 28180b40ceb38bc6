/** Tests operator actions and data loss with single-node regions and one witness, all in this process. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { requestJson } from "../../test/support/json-request.ts";
import { freePorts } from "../../test/support/ports.ts";
import { until } from "../../test/support/until.ts";
import { main } from "../cli/main.ts";
import { startTestNode, temporaryDirectory, type TestNode } from "../node/testing/in-process-node.ts";
import type { RegionStatus } from "./schemas.ts";

const token = "the-token-that-these-regions-share-0123";
const headers = { authorization: `Bearer ${token}` };
process.env["QUORUMKIT_ADMIN_TOKEN"] = token;

type Name = "witness" | "other-witness" | "east" | "west";

async function prepareRegions(t: TestContext, recovery: object = {}, api: object = {}) {
  const [witness = 0, otherWitness = 0, east = 0, west = 0] = await freePorts(4);
  const ports = { witness, "other-witness": otherWitness, east, west };
  const url = (name: Name) => `http://127.0.0.1:${ports[name]}`;
  const nodes = new Map<Name, TestNode>();
  const start = async (
    name: Name,
    { empty = false, witnessedBy = "witness" }: { empty?: boolean; witnessedBy?: Name } = {},
  ) => {
    const multiRegion = {
      mode: "standby",
      region: name,
      primary: "east",
      witnesses: [url(witnessedBy)],
      witness_token: token,
      regions: (["east", "west"] as const).map((each) => ({ name: each, url: url(each) })),
      disaster_recovery: { lease: "6s", ...recovery },
    };
    const config = {
      api,
      security: { admin_token: token },
      ...(name.endsWith("witness") ? {} : { multi_region: multiRegion }),
    };
    const dataDirectory = (empty ? undefined : nodes.get(name)?.dataDirectory) ?? (await temporaryDirectory(t));
    nodes.set(name, await startTestNode(t, config, { dataDirectory, ports: { api: ports[name], metrics: 0 } }));
  };
  const request = (name: Name, path: string, method = "GET", body?: unknown) =>
    requestJson(`${url(name)}/api/v1/${path}`, { method, headers, body });
  const waitForStatus = (name: Name, predicate: (status: RegionStatus) => boolean) =>
    until(`${name}: ${predicate.toString()}`, 60_000, async () => {
      const status = (await request(name, "regions/status")).body as RegionStatus;
      if (predicate(status)) return status;
      throw new Error(JSON.stringify(status));
    });
  const command = async (at: Name, ...args: string[]) => {
    const printed: string[] = [];
    const print = (text: string) => void printed.push(text);
    const output = { json: false, out: print, err: print, style: (_: unknown, text: string) => text };
    return { code: await main(["regions", ...args, "--url", url(at)], output), text: printed.join("\n") };
  };
  const waitForKey = (name: Name, key: string) =>
    until(
      `${name} has ${key}`,
      60_000,
      async () => (await request(name, `kv/${key}?consistency=stale`)).status === 200 || undefined,
    );
  const waitForMetric = (name: Name, sample: string) =>
    until(`${name} reports ${sample}`, 60_000, async () => {
      const text = await (await fetch(`http://127.0.0.1:${nodes.get(name)?.metricsPort ?? 0}/metrics`)).text();
      return text.includes(`\ncoordinator_${sample}\n`) || undefined;
    });
  return {
    url,
    start,
    stop: async (name: Name) => nodes.get(name)?.stop(),
    request,
    waitForStatus,
    command,
    waitForKey,
    waitForMetric,
  };
}

async function startRegions(t: TestContext, recovery: object = {}, api: object = {}) {
  const regions = await prepareRegions(t, recovery, api);
  for (const name of ["witness", "east", "west"] as const) await regions.start(name);
  await regions.waitForStatus("east", ({ writable }) => writable);
  assert.equal((await regions.request("east", "kv/first", "PUT", 1)).status, 200);
  await regions.waitForKey("west", "first");
  return regions;
}

test("without automated_failover, an operator fails over and can retrieve the unreplicated writes", async (t) => {
  const { start, stop, request, waitForStatus, command, waitForKey } = await startRegions(t, {
    automated_failover: false,
  });
  await stop("west");
  await request("east", "kv/late", "PUT", { text: "two\nlines" });
  await request("east", "kv/first", "DELETE");
  await stop("east");
  await start("west");
  await waitForStatus("west", ({ reason }) => reason?.endsWith("is not promoted: automated_failover is off") === true);
  assert.equal((await request("west", "kv/a", "PUT", 1)).status, 503);
  assert.match((await command("west", "fail-over")).text, /^west is the primary\. It is missing about .* of writes/);
  await start("east");
  await waitForStatus("east", ({ set_aside: count, role }) => role === "standby" && count === 2);
  await waitForKey("east", "first");
  assert.deepEqual((await command("west", "set-aside", "--region", "east")).text.split("\n").toSorted(), [
    '{"epoch":1,"key":"kv/first","uncertain":false,"deleted":true,"value":null}',
    '{"epoch":1,"key":"kv/late","uncertain":false,"deleted":false,"value":{"text":"two\\nlines"}}',
  ]);
  assert.match((await command("west", "status")).text, /east: 2 unreplicated writes after a failover/);
  assert.equal((await command("west", "clear-set-aside", "--region", "east", "--count", "1")).code, 1);
  assert.equal((await command("west", "clear-set-aside", "--region", "east", "--count", "2")).code, 0);
  const status = await command("west", "status");
  assert.equal(status.code, 0, status.text);
  const drilled = await command("east", "drill");
  assert.equal(drilled.code, 0, drilled.text);
  assert.match(drilled.text, /east accepts writes\n[^]*west is the primary again/);
});

test("a replica that lags by more than rpo_target is promoted only by force", async (t) => {
  const { start, stop, waitForStatus, command } = await startRegions(t, {
    rpo_target: "2s",
    replication_lag_threshold: "2s",
  });
  await stop("west");
  const since = Date.now();
  await waitForStatus("east", ({ position }) => (position?.beat ?? 0) > since + 4_000);
  await stop("east");
  await start("west");
  await waitForStatus("west", ({ reason }) => reason?.includes("more than rpo_target allows (2s)") === true);
  assert.match((await command("west", "fail-over")).text, /more than rpo_target allows \(2s\)\. Fix: .* --force$/);
  assert.equal((await command("west", "fail-over", "--force")).code, 0);
});

test("a switchover compares the data unless validate_data is off, and the targets are exported for alerts", async (t) => {
  const validating = await startRegions(t);
  assert.match(
    (await validating.command("east", "switch", "--to", "west")).text,
    /both regions have the same \d+ keys/,
  );
  const disaster_recovery = { validate_data: false, rto_target: "7m", replication_lag_threshold: "41s" };
  const { command, waitForMetric } = await startRegions(t, disaster_recovery);
  const { code, text } = await command("east", "switch", "--to", "west");
  assert.equal(code, 0, text);
  assert.doesNotMatch(text, /both regions have the same/);
  await waitForMetric("west", "region_rto_target_seconds 420");
  await waitForMetric("west", "region_lag_threshold_seconds 41");
});

test("a primary that restarts without its data is no longer the primary", async (t) => {
  const { start, stop, waitForStatus, waitForKey } = await startRegions(t);
  await stop("east");
  await start("east", { empty: true });
  await waitForStatus("west", ({ writable }) => writable);
  await waitForKey("east", "first");
  assert.equal((await waitForStatus("east", () => true)).role, "standby");
});

test("writes stop without witnesses and resume in the same region; if the record is lost, an operator decides", async (t) => {
  const { start, stop, request, waitForStatus, command, waitForKey } = await startRegions(t);
  await stop("witness");
  await waitForStatus("east", ({ writable }) => !writable);
  assert.equal(((await request("east", "kv/a", "PUT", 1)).body as { code: string }).code, "no-primary");
  await start("witness");
  assert.equal((await waitForStatus("east", ({ writable }) => writable)).primary?.epoch, 1);
  await waitForStatus("west", ({ witnessed }) => witnessed);
  assert.equal((await command("east", "switch", "--to", "west")).code, 0);
  await stop("witness");
  await start("witness", { empty: true });
  await waitForStatus("east", ({ reason }) => reason?.includes("have lost the record") === true);
  assert.equal((await command("east", "fail-over", "--to", "west")).code, 1);
  assert.equal((await command("east", "fail-over", "--to", "west", "--force")).code, 0);
  assert.equal((await request("west", "kv/second", "PUT", 2)).status, 200);
  await waitForKey("east", "second");
});

test("two primaries with different witnesses both report the split brain, and the runbook's steps end it", async (t) => {
  const { start, stop, request, waitForStatus, command, waitForMetric } = await startRegions(t);
  await waitForMetric("west", "region_primaries 1");
  await stop("west");
  await start("other-witness");
  await start("west", { witnessedBy: "other-witness" });
  assert.equal((await command("west", "fail-over", "--to", "west", "--force")).code, 0);
  for (const name of ["east", "west"] as const) {
    assert.equal((await request(name, `kv/${name}`, "PUT", 1)).status, 200);
    await waitForMetric(name, "region_primaries 2");
  }
  assert.match((await command("east", "status")).text, /split brain: east and west each accept writes/);
  await stop("west");
  await start("west");
  await waitForStatus("west", ({ role, set_aside: count }) => role === "standby" && count === 1);
  assert.match((await command("east", "set-aside", "--region", "west")).text, /"key":"kv\/west"/);
  for (const name of ["east", "west"] as const) await waitForMetric(name, "region_primaries 1");
});

test("a switchover ends the old primary's watches, and the new primary rejects their revisions", async (t) => {
  const { url, request, command } = await startRegions(t);
  const { mod_revision: revision } = (await request("east", "kv/first")).body as { mod_revision: number };
  const watch = await fetch(`${url("east")}/api/v1/kv-watch`, { headers });
  assert.equal((await command("east", "switch", "--to", "west")).code, 0);
  assert.match(await watch.text(), /event: error\n.*"code":"no(t-|-)primary"/);
  assert.equal((await request("west", `kv-watch?from_revision=${revision + 1}`)).status, 410);
});

for (const { path, body, last } of [
  { path: "stream", body: { epoch: 1, position: null }, last: { type: "error", error: "the node is shutting down" } },
  {
    path: "drill",
    body: {},
    last: {
      error:
        "the node is shutting down, and the request did not finish in time; check the result with quorumkit regions status",
    },
  },
]) {
  test(`shutdown ends the response of regions/${path} with an error record`, async (t) => {
    const { url, stop } = await startRegions(t, {}, { drain_timeout: "0s" });
    const response = await fetch(`${url("east")}/api/v1/regions/${path}`, {
      method: "POST",
      headers: { ...headers, "content-type": "application/json" },
      body: JSON.stringify(body),
    });
    await stop("east");
    assert.deepEqual(JSON.parse((await response.text()).trimEnd().split("\n").at(-1) ?? ""), last);
  });
}

test("runs a drill on its schedule", async (t) => {
  const { request } = await startRegions(t, { drill_schedule: "* * * * *" });
  const drill = await until("a drill has ended", 270_000, async () => {
    const { drill } = (await request("west", "regions")).body as {
      drill: { ok: boolean | null; taken_by: string } | null;
    };
    return typeof drill?.ok === "boolean" ? drill : undefined;
  });
  assert.deepEqual([drill.ok, drill.taken_by], [true, "west"]);
});

test("without buckets, an operator starts the first region; not even --force replaces it until it is known to be gone", async (t) => {
  const { start, stop, request, waitForStatus, command, waitForKey } = await prepareRegions(t);
  await start("east");
  await waitForStatus("east", ({ reason }) => reason?.endsWith("run quorumkit regions bootstrap") === true);
  assert.equal((await request("east", "kv/first", "PUT", 1)).status, 503);
  assert.match((await command("east", "bootstrap")).text, /^east is the primary\. There is no regional failover/);
  assert.equal((await request("east", "kv/first", "PUT", 1)).status, 200);
  await stop("east");
  await start("east");
  assert.equal((await request("east", "kv/second", "PUT", 2)).status, 200);
  await start("west");
  await waitForKey("west", "second");
  await stop("east");
  await waitForStatus("west", ({ primary }) => primary === null);
  await start("witness");
  assert.match((await command("west", "fail-over", "--force")).text, /east does not respond, and may be serving/);
  await start("east", { empty: true });
  assert.match((await command("east", "bootstrap", "--force")).text, /already had a primary, and west has its data/);
  assert.equal((await command("west", "fail-over", "--force")).code, 0);
  await waitForKey("east", "second");
});
