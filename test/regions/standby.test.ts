/** A primary and two standbys: real nodes in network namespaces, with numbered writes to every member of every region. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test, type TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { regionChecks } from "@quorumkit/schema";
import { requestJson } from "../support/json-request.ts";
import { until } from "../support/until.ts";
import { headers, type RegionName, regionNames, StandbyRegions } from "./standby-regions.ts";

/** Times are `performance.now()` values. */
interface Write {
  key: string;
  region: RegionName;
  sent: number;
  answered: number;
  revision: number;
}

const timeout = 600_000;
const directory = mkdtempSync(join(tmpdir(), "quorumkit-standby-"));
const stop = new AbortController();
const writes: Write[] = [];
const listed = new Set<string>();
let regions: StandbyRegions;
let loops: Promise<unknown>;
let numbered = 0;
let failed = false;

async function loop(region: RegionName, url: string): Promise<void> {
  while (!stop.signal.aborted) {
    const key = `loop/${String((numbered += 1)).padStart(8, "0")}`;
    const sent = performance.now();
    const question = { method: "PUT", headers, body: key, timeout: 120_000 };
    const response = await requestJson(`${url}/api/v1/kv/${key}`, question).catch(() => undefined);
    if (response?.status === 200) {
      const { mod_revision: revision } = response.body as { mod_revision: number };
      writes.push({ key, region, sent, answered: performance.now(), revision });
    }
    await delay(response?.status === 200 ? 40 : 200);
  }
}

before(async () => {
  regions = await StandbyRegions.start(directory, {});
  loops = Promise.all(regionNames.flatMap((name) => regions.urls(name).map((url) => loop(name, url))));
});

after(async () => {
  stop.abort();
  await regions.remove();
  await loops;
  if (!failed) rmSync(directory, { recursive: true, force: true });
});

/** Each scenario starts from the state that the previous scenario left. */
function scenario(title: string, body: (t: TestContext) => Promise<void>): void {
  test(title, { timeout }, async (t) => {
    if (failed) throw new Error("an earlier scene has failed");
    try {
      await body(t);
      await assertNothingLost(t);
    } catch (error) {
      failed = true;
      throw new Error(`logs are kept in ${directory}`, { cause: error });
    }
  });
}

const request = (name: RegionName, path: string, method = "GET", body?: unknown) =>
  requestJson(regions.url(name) + path, { method, headers, body });
const checks = (name: RegionName) =>
  Promise.all(
    [regionChecks.readable, regionChecks.primary].map(
      async (path) => (await requestJson(regions.url(name) + path)).status,
    ),
  );
/** A standby's checks use the state of its last poll, so they can lag behind its status. */
const untilReadable = (name: RegionName) =>
  until(`${name} is readable`, 60_000, async () => (await checks(name))[0] === 200 || undefined);
const others = (name: RegionName) => regionNames.filter((each) => each !== name);
const seconds = (milliseconds: number) => `${(milliseconds / 1000).toFixed(1)} s`;

function writeAt(among: readonly RegionName[], since = performance.now()): Promise<Write> {
  return until(`a write at ${among.join(" or ")}`, 180_000, () =>
    Promise.resolve(writes.find(({ region, sent }) => among.includes(region) && sent > since)),
  );
}

async function expectSuccess(at: RegionName, ...words: string[]): Promise<string> {
  const { code, out, err } = await regions.command(at, ...words);
  assert.equal(code, 0, err);
  return out.trim();
}

/** @returns the acknowledged writes that a failover has left unreplicated since the last call */
async function collectUnreplicated(): Promise<Write[]> {
  const keys = new Set<string>();
  for (const name of regionNames) {
    const { set_aside: count } = await regions.status(name);
    if (count === 0) continue;
    const lines = (await expectSuccess(name, "set-aside", "--region", name)).split("\n");
    assert.equal(lines.length, count);
    for (const line of lines) {
      const { key, value } = JSON.parse(line) as { key: string; value: unknown };
      if (key === `kv/${String(value)}`) keys.add(String(value));
    }
    await expectSuccess(name, "clear-set-aside", "--region", name, "--count", String(count));
  }
  for (const key of keys) listed.add(key);
  return writes.filter(({ key }) => keys.has(key));
}

async function keysAt(name: RegionName): Promise<Set<string>> {
  const keys = new Set<string>();
  for (let cursor: string | null = ""; cursor !== null;) {
    const query = `prefix=loop/&limit=1000&consistency=stale${cursor === "" ? "" : `&cursor=${cursor}`}`;
    const page = (await request(name, `/api/v1/kv?${query}`)).body as {
      entries: { key: string; value: string }[];
      next_cursor: string | null;
    };
    for (const { key, value } of page.entries) if (key === value) keys.add(key);
    cursor = page.next_cursor;
  }
  return keys;
}

/** Asserts that every acknowledged write is in every region or listed as unreplicated, and that primaries never overlapped. */
async function assertNothingLost(t: TestContext): Promise<void> {
  await writeAt([await regions.waitUntilSettled()]);
  const responded = [...writes];
  await collectUnreplicated();
  for (const name of regionNames) {
    await until(`${name} has every write`, 60_000, async () => {
      const keys = await keysAt(name);
      const missing = responded.filter(({ key }) => !keys.has(key) && !listed.has(key));
      if (missing.length === 0) return true;
      throw new Error(`${name} lacks ${missing.length}: ${JSON.stringify(missing[0])}`);
    });
  }
  // Revisions increase across primaries: no write was sent to an old primary after a new primary had acknowledged one.
  let firstAck = Number.POSITIVE_INFINITY;
  for (const write of responded.toSorted((a, b) => b.revision - a.revision)) {
    assert.ok(write.sent < firstAck, `${write.region} answered ${write.key} after a later write had been answered`);
    firstAck = Math.min(firstAck, write.answered);
  }
  t.diagnostic(`${responded.length} writes answered so far, ${listed.size} listed, none missing`);
}

/** Fails the primary, waits for the next primary, restores the old one, and logs the cost. */
async function losePrimary(
  t: TestContext,
  lose: (name: RegionName) => Promise<void>,
  bringBack: (name: RegionName) => Promise<void>,
) {
  const old = await regions.waitUntilSettled();
  await lose(old);
  const lostAt = performance.now();
  const first = await writeAt(others(old), lostAt);
  assert.equal(await regions.waitUntilSettled(others(old)), first.region);
  await bringBack(old);
  assert.equal(await regions.waitUntilSettled(), first.region, "the old primary stays a standby");
  await untilReadable(old);
  assert.deepEqual(await checks(old), [200, 503]);
  const last = writes.findLast(({ region }) => region === old);
  assert.ok(last !== undefined && last.sent < first.sent);
  const lost = await collectUnreplicated();
  const rpo = lost[0] === undefined ? 0 : last.answered - lost[0].sent;
  t.diagnostic(
    `${old} to ${first.region}: RTO ${seconds(first.answered - lostAt)}, ` +
      `${seconds(first.answered - last.answered)} without writes, RPO ${seconds(rpo)} (${lost.length} writes listed)`,
  );
  return { primary: first.region, lost };
}

scenario("the initial primary accepts writes, and standbys point clients to it", async (t) => {
  assert.equal(await regions.waitUntilSettled(), "east");
  await Promise.all(regionNames.map(untilReadable));
  assert.deepEqual(await Promise.all(regionNames.map(checks)), [
    [200, 200],
    [200, 503],
    [200, 503],
  ]);
  for (const response of [
    await request("west", "/api/v1/kv/a", "PUT", 1),
    await request("eu", "/api/v1/kv/a"),
    await request("eu", "/api/v1/tasks"),
  ]) {
    const { code, primary, primary_url: url } = response.body as Record<string, unknown>;
    assert.deepEqual(
      [response.status, response.headers["connection"], code, primary, url],
      [421, "close", "not-primary", "east", regions.url("east")],
    );
  }
  const refused = await regions.command("west", "fail-over", "--to", "west");
  assert.match(refused.err, /east is the primary and is still up\. Fix: quorumkit regions switch --to west/);
  assert.match((await regions.command("west", "switch", "--to", "mars")).err, /there is no region "mars"/);
  t.diagnostic(await expectSuccess("eu", "status"));
});

scenario(
  "switchover and failback lose nothing, twice; claims stay valid, and new fencing tokens are higher",
  async (t) => {
    const claim = async (name: RegionName): Promise<{ id: string; token: number }> => {
      const { body } = await request(name, "/api/v1/tasks/claim", "POST", { worker_id: "worker" });
      const [task] = (body as { tasks: [{ id: string; claim: { fencing_token: number } }] }).tasks;
      return { id: task.id, token: task.claim.fencing_token };
    };
    for (let count = 0; count < 3; count += 1)
      assert.equal((await request("east", "/api/v1/tasks", "POST", { type: "pack" })).status, 201);
    let held = await claim("east");
    const { mod_revision: revision } = (await request("east", "/api/v1/kv/guarded", "PUT", 1)).body as {
      mod_revision: number;
    };
    for (const name of ["west", "eu"] as const) {
      t.diagnostic(await expectSuccess("eu", "switch", "--to", name));
      assert.equal(await regions.waitUntilSettled(), name);
      const next = await claim(name);
      assert.ok(next.token > held.token, `${next.token} comes after ${held.token}`);
      const completed = await request(name, `/api/v1/tasks/${held.id}/complete`, "POST", { fencing_token: held.token });
      assert.equal(completed.status, 200, JSON.stringify(completed.body));
      held = next;
      assert.equal((await request(name, `/api/v1/kv/guarded?compare_revision=${revision}`, "PUT", 2)).status, 409);
      t.diagnostic(await expectSuccess("eu", "fail-back"));
      assert.equal(await regions.waitUntilSettled(), "east");
    }
    assert.deepEqual(await collectUnreplicated(), []);
  },
);

scenario("a drill performs a real failover and fails back", async (t) => {
  const output = await expectSuccess("west", "drill");
  t.diagnostic(output);
  assert.match(output, /^RTO \d+\.\d s \(target 900 s\), RPO \d+\.\d s \(target 300 s\)/);
  assert.equal(await regions.waitUntilSettled(), "east");
  assert.deepEqual(await collectUnreplicated(), []);
  await until("the drill is in the metrics of a standby", 60_000, async () => {
    const text = await (await fetch(regions.metricsUrl("eu"))).text();
    return text.includes("\ncoordinator_region_drill_succeeded 1\n") || undefined;
  });
});

scenario("a partitioned standby reports its lag, changes nothing, and catches up", async () => {
  const { primary } = await regions.status("east");
  await regions.partition("west");
  await until(
    "west shows more lag than a lease",
    90_000,
    async () => ((await regions.status("west")).lag_seconds ?? 0) > 25 || undefined,
  );
  await writeAt(["east"]);
  await regions.healNetwork();
  await regions.waitUntilSettled();
  assert.deepEqual((await regions.status("east")).primary, primary);
});

scenario(
  "a one-way link failure causes no failover; if the primary then dies, the newest replica is promoted",
  async (t) => {
    const { primary: before } = await regions.status("east");
    await regions.dropTraffic("east", "west");
    await until(
      "west shows more lag than a lease",
      90_000,
      async () => ((await regions.status("west")).lag_seconds ?? 0) > 25 || undefined,
    );
    assert.deepEqual((await regions.status("eu")).primary, before);
    await writeAt(["east"]);
    await regions.kill("east");
    const killed = performance.now();
    const first = await writeAt(["west", "eu"], killed);
    // Not earlier: east's kernel still has packets for west.
    await regions.healNetwork();
    t.diagnostic(`east to ${first.region}: RTO ${seconds(first.answered - killed)}`);
    assert.equal(first.region, "eu", "though west comes first in the list");
    await regions.launch("east");
    assert.equal(await regions.waitUntilSettled(), "eu");
    await expectSuccess("west", "fail-back");
  },
);

scenario("the primary is killed", async (t) => {
  await losePrimary(
    t,
    (name) => regions.kill(name),
    (name) => regions.launch(name),
  );
});

scenario(
  "a region that missed two primaries lists no invented deletions; its witness is reported as down",
  async () => {
    const old = await regions.waitUntilSettled();
    const witnessesDown = (count: number) =>
      until(`the other regions report ${count} of 3 witnesses as down, and one primary`, 60_000, async () => {
        for (const name of others(old)) {
          const text = await (await fetch(regions.metricsUrl(name))).text();
          const values = [...text.matchAll(/^coordinator_region_witness_up\{witness="(.*)"\} (\d)$/gm)];
          const down = values.filter(([, , up]) => up === "0").map(([, url]) => url);
          assert.deepEqual([values.length, down], [3, count === 0 ? [] : [regions.witnessUrl(old)]]);
          assert.match(text, /^coordinator_region_witnessed 1$/m);
          assert.match(text, /^coordinator_region_primaries 1$/m);
        }
        return true;
      });
    await witnessesDown(0);
    await regions.kill(old);
    const second = await regions.waitUntilSettled(others(old));
    await writeAt([second]);
    await witnessesDown(1);
    const third = others(old).find((name) => name !== second) ?? second;
    await expectSuccess(second, "switch", "--to", third);
    await regions.launch(old);
    await regions.waitUntilSettled();
    await witnessesDown(0);
    // The clients of this test never delete a key.
    assert.doesNotMatch(await expectSuccess(old, "set-aside", "--region", old), /"deleted":true|"uncertain":true/);
  },
);

scenario(
  "the primary is partitioned: it stops automatically, and lists the writes that it accepted meanwhile",
  async (t) => {
    const { lost } = await losePrimary(
      t,
      (name) => regions.partition(name),
      () => regions.healNetwork(),
    );
    assert.notEqual(lost.length, 0);
  },
);

scenario("the primary can receive but not send", async (t) => {
  const lose = async (name: RegionName) => {
    for (const other of others(name)) await regions.dropTraffic(name, other);
  };
  await losePrimary(t, lose, () => regions.healNetwork());
});

scenario("the primary is frozen, and resumes as if nothing had happened", async (t) => {
  await losePrimary(
    t,
    (name) => regions.signal(name, "SIGSTOP"),
    (name) => regions.signal(name, "SIGCONT"),
  );
});
