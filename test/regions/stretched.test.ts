/** One quorum across three regions: real nodes in network namespaces, with numbered writes to every region. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { regionChecks } from "@quorumkit/schema";
import { Cluster, type ClusterOptions } from "../faults/cluster.ts";
import { credentials, type Member } from "../faults/configs.ts";
import { requestJson } from "../support/json-request.ts";
import { sample } from "../support/matrix.ts";
import { timed, until } from "../support/until.ts";
import { NetworkLatency } from "./stretched-latency.ts";
import { NumberedWrites, type Write } from "./stretched-writes.ts";

/** Members are assigned round-robin, which gives 1-1-1, 2-2-1 and 3-2-2. The leader is kept in the first region. */
const regions = ["east", "west", "eu"] as const;
const [home] = regions;
const timeout = 900_000;

/** Tolerant enough for a busy host, and ten times the longest round trip. */
const consensus = { heartbeat_interval: "200ms", election_timeout: "2s", request_timeout: "5s" };

interface Scenario {
  cluster: Cluster;
  writes: NumberedWrites;
  membersOf: (region: string) => Member[];
}

const regionAt = (position: number): string => regions[position % regions.length] ?? home;
const seconds = (milliseconds: number): string => `${(milliseconds / 1000).toFixed(1)} s`;
const failures = (writes: readonly Write[]): string[] =>
  writes.flatMap(({ node, failure }) => (failure === null ? [] : [`${node.id}: ${failure}`]));

/** Runs a scenario on a new cluster under writes, and then asserts that no acknowledged write is lost. */
async function runScenario(
  t: TestContext,
  { clients = 1, ...options }: ClusterOptions & { clients?: number },
  scenario: (scenario: Scenario) => Promise<void>,
): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "quorumkit-stretched-"));
  const cluster = await timed(t, "founding", () =>
    Cluster.start(directory, {
      ...options,
      // Self-healing would move the leadership whenever the host is busy.
      more: { consensus, fault_tolerance: { self_healing: { enabled: false } } },
      nodeOverrides: (position) => ({
        node: { region: regionAt(position) },
        multi_region: { mode: "stretched", region: regionAt(position), primary: home },
      }),
    }),
  );
  const writes = new NumberedWrites(cluster.members.flatMap((member) => Array<Member>(clients).fill(member)));
  try {
    await writes.waitForAcks(cluster.members, 0);
    await scenario({
      cluster,
      writes,
      membersOf: (region) => cluster.members.filter((_, at) => regionAt(at) === region),
    });
    t.diagnostic(
      `RPO 0: each of ${await writes.assertDurable(cluster.members)} answered writes is at every member, once`,
    );
  } catch (error) {
    throw new Error(`logs are kept in ${directory}`, { cause: error });
  } finally {
    await cluster.remove();
    await writes.stop();
  }
  rmSync(directory, { recursive: true, force: true });
}

async function termAt({ url }: Member): Promise<number> {
  return ((await requestJson(`${url}/api/status`, { headers: credentials })).body as { term: number }).term;
}

async function transferLeadership(cluster: Cluster, [member]: readonly Member[]): Promise<void> {
  assert.ok(member !== undefined);
  await until(`${member.id} leads`, 180_000, async () => {
    const question = { method: "POST", headers: credentials, body: { target_node: member.id } };
    const { status, body } = await requestJson(`${member.url}/api/v1/cluster/transfer-leadership`, question);
    assert.equal(status, 200, JSON.stringify(body));
    return (await cluster.leader()) === member || undefined;
  });
}

type Fault = (cluster: Cluster, lost: readonly Member[], others: readonly Member[]) => Promise<unknown>;

const faults = {
  killed: (cluster, lost) => Promise.all(lost.map((member) => cluster.kill(member))),
  "cut off": (cluster, lost, others) => cluster.partition(lost, others),
  "not heard": (cluster, lost, others) => cluster.dropTraffic(lost, others),
  "not hearing": (cluster, lost, others) => cluster.dropTraffic(others, lost),
} satisfies Record<string, Fault>;

/** Fails a region while it has the leader, which is the worst case, and then restores it. */
async function loseRegion(t: TestContext, scenario: Scenario, region: string, how: keyof typeof faults): Promise<void> {
  const { cluster, writes, membersOf } = scenario;
  const lost = membersOf(region);
  const others = cluster.members.filter((member) => !lost.includes(member));
  await transferLeadership(cluster, lost);
  const began = performance.now();
  await faults[how](cluster, lost, others);
  const complete = performance.now();
  t.diagnostic(`${region} ${how}: RTO ${seconds((await writes.waitForAcks(others, complete)) - began)}`);
  await until(`${region} has been asked often`, 180_000, () =>
    Promise.resolve(lost.every((member) => writes.since(complete, [member]).length >= 5) || undefined),
  );
  const responded = writes.since(complete, lost).filter(({ failure }) => failure === null);
  assert.deepEqual(responded, [], `${region}, ${how}, answers no write`);
  await (how === "killed" ? cluster.launchSupervised(lost) : cluster.healNetwork());
  await writes.waitForAcks(cluster.members, performance.now());
}

for (const [voters, members] of sample(Object.entries({ "1-1-1": 3, "2-2-1": 5, "3-2-2": 7 }), 1)) {
  test(
    `voters ${voters}: writes continue without any one region, and that region acknowledges none`,
    { timeout },
    (t) =>
      runScenario(t, { members }, async (scenario) => {
        for (const region of regions) await loseRegion(t, scenario, region, "killed");
        for (const region of regions) await loseRegion(t, scenario, region, "cut off");
        await loseRegion(t, scenario, home, "not heard");
        await loseRegion(t, scenario, home, "not hearing");
      }),
  );
}

test("every region passes the read check and serves linearizable reads, unless it is partitioned", { timeout }, (t) =>
  runScenario(t, { members: 3 }, async ({ cluster, membersOf }) => {
    const [west] = membersOf("west");
    const untilStatuses = (check: number, read: number) =>
      until(`west responds with ${check} and ${read}`, 180_000, async () => {
        for (const [path, status] of [
          [regionChecks.readable, check],
          ["/api/v1/kv?limit=1", read],
        ] as const) {
          assert.equal((await requestJson(`${west?.url ?? ""}${path}`, { headers: credentials })).status, status, path);
        }
        return true;
      });
    await untilStatuses(200, 200);
    await cluster.partition(membersOf("west"), [...membersOf("east"), ...membersOf("eu")]);
    await untilStatuses(503, 503);
    await cluster.healNetwork();
    await untilStatuses(200, 200);
  }),
);

test(
  "partial partition: a member that has lost only the leader accepts writes, and no election happens",
  { timeout },
  (t) =>
    runScenario(t, { members: 3 }, async ({ cluster, writes, membersOf }) => {
      const east = membersOf("east");
      const west = membersOf("west");
      const eu = membersOf("eu");
      await transferLeadership(cluster, east);
      const term = await termAt(await cluster.leader());
      for (const how of ["not heard", "not hearing", "cut off"] as const) {
        await faults[how](cluster, west, east);
        const began = performance.now();
        const back = await writes.waitForAcks(west, began);
        t.diagnostic(`west ${how}, by the leader only: writes there are back after ${seconds(back - began)}`);
        await delay(5_000);
        for (const { url } of west) {
          const paths = ["/api/v1/ready", "/api/v1/kv?limit=1"];
          for (const path of paths)
            assert.equal((await requestJson(url + path, { headers: credentials })).status, 200, path);
        }
        assert.deepEqual(failures([...writes.since(back, west), ...writes.since(began, [...east, ...eu])]), []);
        await cluster.healNetwork();
        await until("west has its leader again", 180_000, async () => {
          const { body } = await requestJson(`${west[0]?.url ?? ""}/api/status`, { headers: credentials });
          return (body as { current_leader: string | null }).current_leader ?? undefined;
        });
        await delay(3_000);
      }
      assert.deepEqual(await Promise.all(cluster.members.map(termAt)), [term, term, term]);
      // It has returned to its own member, so it no longer needs the member that it was rerouted through.
      await faults.killed(cluster, eu);
      await writes.waitForAcks(west, performance.now());
      await cluster.launchSupervised(eu);
    }),
);

test(
  "75 ms each way: the leader is stable, and returns to its home region after a restart without a failed write",
  { timeout },
  (t) => {
    const distance = new NetworkLatency(75);
    t.after(() => {
      distance.close();
    });
    const prepare = ({ members }: Cluster) => distance.applyBetween(members.map(({ host }) => host));
    return runScenario(t, { members: 3, clients: 21, prepare }, async ({ cluster, writes, membersOf }) => {
      const east = membersOf(home);
      const others = cluster.members.filter((member) => !east.includes(member));
      await transferLeadership(cluster, east);
      const leader = await cluster.leader();
      const term = await termAt(leader);
      const began = performance.now();
      await delay(30_000);
      assert.equal(await termAt(leader), term);
      for (const region of regions) {
        const times = writes.since(began, membersOf(region)).map((write) => write.ended - write.began);
        const median = times.sort((one, other) => one - other)[times.length >> 1] ?? 0;
        t.diagnostic(`a write at ${region}: ${median.toFixed(0)} ms in the middle of ${times.length}`);
        assert.ok(median >= 140, "the distance is there");
      }

      await cluster.stop(leader);
      await cluster.launchSupervised(east);
      const ready = performance.now();
      assert.notEqual(await cluster.leader(), leader);
      await timed(t, "from ready to leading again", () =>
        until("the leader is home", 360_000, async () => (await cluster.leader()) === leader || undefined),
      );
      await writes.waitForAcks(cluster.members, performance.now());
      await delay(5_000);
      assert.deepEqual(failures([...writes.since(began, others), ...writes.since(ready, east)]), []);

      await loseRegion(t, { cluster, writes, membersOf }, home, "killed");
    });
  },
);
