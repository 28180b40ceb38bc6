/** Tests the supervisor with a real etcd across a member's lifecycle: start, stop, restart, leftovers, removal. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdir, readFile, stat, writeFile } from "node:fs/promises";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { commonHostOf } from "@quorumkit/schema";
import { freePorts } from "../../test/support/ports.ts";
import { EtcdClient } from "../store/etcd/client.ts";
import { recordingLog } from "../node/testing/in-process-node.ts";
import { identifyProcess, waitForExit } from "../process/process-identity.ts";
import { locateEtcd } from "./binary.ts";
import { recordProcess, stopLeftover } from "./leftover.ts";
import { startManagedEtcd } from "./managed-etcd.ts";
import { readEtcdTls } from "./child.ts";
import { addCleanup, startTestEtcd, TestCa, testDirectory, testPlan, waitForState } from "./testing/managed-etcd.ts";
import type { EtcdPlan, InitialMember } from "./plan.ts";
import type { ManagedEtcd } from "./supervisor.ts";

const quick = { backoff: { initial: 20, max: 200 } };

async function createClient(plan: EtcdPlan): Promise<EtcdClient> {
  const tls = await readEtcdTls(plan);
  return new EtcdClient({
    endpoints: [plan.localUrl],
    timeoutMilliseconds: 10_000,
    ...(tls === undefined ? {} : { tls }),
  });
}

async function withClient<Result>(plan: EtcdPlan, act: (client: EtcdClient) => Promise<Result>): Promise<Result> {
  const client = await createClient(plan);
  try {
    return await act(client);
  } finally {
    client.close();
  }
}

async function put(plan: EtcdPlan, key: string, value: string): Promise<void> {
  const request_put = { key: Buffer.from(key), value: Buffer.from(value) };
  await withClient(plan, (client) => client.txn({ success: [{ request_put }] }));
}

async function get(plan: EtcdPlan, key: string): Promise<string | undefined> {
  const { kvs } = await withClient(plan, (client) => client.range({ key: Buffer.from(key) }));
  return kvs[0]?.value.toString();
}

test("starts, serves, restarts a killed etcd with its data, and stops", async (t) => {
  const plan = testPlan(await testDirectory(t), { ports: await freePorts(2) });
  const { etcd, records } = await startTestEtcd(t, plan, quick);
  await etcd.whenServing();
  assert.equal(etcd.state.phase, "running");
  assert.match(etcd.memberId ?? "", /^[0-9a-f]+$/);
  assert.equal((await stat(plan.configFile)).mode & 0o777, 0o600);
  await put(plan, "kv/a", "1");

  const pid = runningPid(etcd);
  const phases: string[] = [];
  etcd.subscribe(({ phase }) => phases.push(phase));
  const ended = waitForState(etcd, ({ phase }) => phase === "backing-off");
  process.kill(pid, "SIGKILL");
  const { reason } = await ended;
  assert.equal(reason?.code, "etcd-failed");
  assert.match(reason.message, /SIGKILL/);
  await etcd.whenServing();
  assert.deepEqual(phases, ["backing-off", "starting", "running", "running"]);
  assert.equal(etcd.restarts, 1);
  assert.notEqual(etcd.state.pid, pid);
  assert.equal(await get(plan, "kv/a"), "1");

  await etcd.stop();
  await etcd.stop();
  assert.equal(etcd.state.phase, "stopped");
  await assert.rejects(readFile(join(plan.dataDirectory, "etcd.pid")));
  // A requested stop is not a failure.
  assert.deepEqual(
    records.filter(({ level, msg }) => level === 50 && String(msg).startsWith("etcd: ")),
    [],
  );
  const again = await startTestEtcd(t, plan);
  await again.etcd.whenServing();
  assert.equal(await get(plan, "kv/a"), "1");
});

test("restarts immediately on request, kills a hung etcd, and reports the reason meanwhile", async (t) => {
  const plan = testPlan(await testDirectory(t), { ports: await freePorts(2) });
  const { etcd } = await startTestEtcd(t, plan, quick);
  await etcd.whenServing();
  await put(plan, "kv/a", "1");
  const states: string[] = [];
  etcd.subscribe(({ phase, reason }) =>
    states.push(phase === "backing-off" ? `${phase} ${reason?.code ?? ""}` : phase),
  );
  const first = runningPid(etcd);
  await Promise.all([etcd.restart("a test"), etcd.restart("another")]);
  const second = runningPid(etcd);
  assert.notEqual(second, first);
  assert.equal(etcd.restarts, 1, "two who ask at once share it");
  assert.equal(states[0], "backing-off etcd-restarted");
  process.kill(second, "SIGSTOP");
  await etcd.restart("it hangs");
  assert.notEqual(runningPid(etcd), second);
  assert.equal(await get(plan, "kv/a"), "1");
});

test("stops during the restart backoff, and kills an etcd that does not exit", async (t) => {
  const plan = testPlan(await testDirectory(t), { ports: await freePorts(2) });
  const slow = { backoff: { initial: 600_000, max: 600_000 }, stopLimitMilliseconds: 100 };
  const { etcd } = await startTestEtcd(t, plan, slow);
  const waiting = waitForState(etcd, ({ phase }) => phase === "backing-off");
  process.kill(runningPid(etcd), "SIGKILL");
  await waiting;
  await etcd.stop();
  assert.equal(etcd.state.phase, "stopped");

  const { etcd: stuck } = await startTestEtcd(t, plan, slow);
  const pid = runningPid(stuck);
  process.kill(pid, "SIGSTOP");
  await stuck.stop();
  assert.equal(await identifyProcess(pid), undefined);
});

test("exposes etcd's metrics and reports when it is down", async (t) => {
  const plan = testPlan(await testDirectory(t), { ports: await freePorts(2) });
  const { etcd } = await startTestEtcd(t, plan);
  await etcd.whenServing();
  const text = await etcd.etcdMetricsText();
  assert.match(text, /^etcd_up 1$/m);
  assert.match(text, /^etcd_restarts_total 0$/m);
  assert.match(text, /^etcd_server_has_leader 1$/m);
  assert.match(text, /^etcd_disk_wal_fsync_duration_seconds_bucket\{le="0.001"\} \d+$/m);
  assert.match(text, /^# TYPE etcd_process_resident_memory_bytes gauge$/m);
  assert.match(text, /^etcd_server_quota_backend_bytes 2\.147483648e\+09$/m);
  assert.doesNotMatch(text, /^(?:go_|grpc_|process_|etcd_debugging_)/m);
  await etcd.stop();
  assert.match(await etcd.etcdMetricsText(), /^etcd_up 0$/m);
});

test("allows only one etcd per data directory", async (t) => {
  const directory = await testDirectory(t);
  const { etcd } = await startTestEtcd(t, testPlan(directory, { ports: await freePorts(2) }));
  const second = testPlan(directory, { ports: await freePorts(2) });
  const { log } = recordingLog();
  await assert.rejects(startManagedEtcd({ plan: second, log }), { code: "etcd-data-in-use" });
  assert.equal(etcd.state.phase, "running");
});

test("an etcd that outlived its node is stopped at the next start", async (t) => {
  const plan = testPlan(await testDirectory(t), { ports: await freePorts(2) });
  const binary = await locateEtcd();
  // The previous node runs without the launcher, so etcd survives when the node is killed.
  const node = await startNodeProcess(plan, { ...binary, launcher: [] });
  addCleanup(t, () => node.kill("SIGKILL"));
  const etcdPid = await readPid(plan);
  await put(plan, "kv/a", "1");
  node.kill("SIGKILL");
  await once(node, "exit");
  assert.ok((await identifyProcess(etcdPid)) !== undefined);
  const { etcd } = await startTestEtcd(t, plan);
  await etcd.whenServing();
  assert.equal(await identifyProcess(etcdPid), undefined);
  assert.equal(await get(plan, "kv/a"), "1");
});

test("etcd exits with its node, however the node exits", async (t) => {
  const plan = testPlan(await testDirectory(t), { ports: await freePorts(2) });
  const binary = await locateEtcd();
  assert.notDeepEqual(binary.launcher, [], "this machine has setpriv of util-linux");
  const node = await startNodeProcess(plan, binary);
  const identity = await identifyProcess(await readPid(plan));
  assert.ok(identity !== undefined);
  node.kill("SIGKILL");
  await once(node, "exit");
  assert.ok(await waitForExit(identity, 10_000));
});

test("signals only the process in the PID file", async (t) => {
  const plan = testPlan(await testDirectory(t), { ports: await freePorts(2) });
  const bystander = spawn("cat", { stdio: ["pipe", "pipe", "ignore"] });
  addCleanup(t, () => bystander.kill("SIGKILL"));
  // A process has no command line until its program is running.
  bystander.stdin.write("it runs");
  await once(bystander.stdout, "data");
  assert.ok(bystander.pid !== undefined);
  const { log } = recordingLog();
  // The PID and start time match, but the process was not started with our config file.
  await recordProcess(plan, bystander.pid);
  assert.equal(await stopLeftover(plan, log, 1_000), false);
  // The PID matches, but the start time does not.
  const file = join(plan.dataDirectory, "etcd.pid");
  await writeFile(file, JSON.stringify({ pid: bystander.pid, started_at: "boot:1" }));
  assert.equal(await stopLeftover(plan, log, 1_000), false);
  await writeFile(file, "{");
  assert.equal(await stopLeftover(plan, log, 1_000), false);
  assert.equal(bystander.exitCode, null);
  assert.ok((await identifyProcess(bystander.pid)) !== undefined);
});

test("three TLS members form a cluster, reject clients without a certificate, and leave when removed", async (t) => {
  const directory = await testDirectory(t);
  const authority = await TestCa.create(join(directory, "certificates"));
  const members = await startMembers(t, directory, authority);
  const [first, second, third] = members;
  assert.ok(first !== undefined && second !== undefined && third !== undefined);
  await Promise.all(members.map(({ etcd }) => etcd.whenServing()));
  await put(first.plan, "kv/a", "1");
  assert.equal(await get(third.plan, "kv/a"), "1");

  // With only the CA, and in plaintext.
  const { ca } = (await readEtcdTls(first.plan)) ?? {};
  assert.ok(ca !== undefined);
  for (const options of [
    { endpoints: [first.plan.localUrl], tls: { ca } },
    { endpoints: [first.plan.localUrl.replace("https", "http")] },
  ]) {
    const stranger = new EtcdClient({ ...options, timeoutMilliseconds: 2_000 });
    await assert.rejects(stranger.status());
    stranger.close();
  }

  // Remove all running members except the leader, one at a time.
  const { leader, header } = await withClient(first.plan, (client) => client.status());
  const leads = leader === header.member_id ? first : members.find(({ etcd }) => decimal(etcd.memberId) === leader);
  assert.ok(leads !== undefined);
  await withClient(leads.plan, async (client) => {
    for (const { etcd, plan } of members.filter((member) => member !== leads)) {
      const gone = waitForState(etcd, ({ phase }) => phase === "removed");
      await removeMember(client, etcd);
      const { reason } = await gone;
      assert.equal(reason?.code, "etcd-member-removed");
      const aside = join(plan.dataDirectory, `etcd-removed-${etcd.memberId ?? ""}-1`);
      assert.ok((await readdir(aside)).includes("member"));
      await assert.rejects(stat(plan.etcdDirectory));
      await assert.rejects(etcd.whenServing(), { code: "etcd-member-removed" });
    }
  });
  assert.equal(await get(leads.plan, "kv/a"), "1");
});

test("accepts peers by a shared certificate name from any address, and rejects all others", async (t) => {
  const directory = await testDirectory(t);
  const ca = await TestCa.create(join(directory, "certificates"));
  const common = commonHostOf("127.0.0.1");
  const plan = testPlan(directory, {
    ports: await freePorts(2),
    tls: await ca.issue("node-1", ["127.0.0.1", common]),
  });
  const { etcd } = await startTestEtcd(t, plan);
  await etcd.whenServing();
  const callers = {
    "a member at a new address": await ca.issue("node-2", ["192.0.2.2", common]),
    "somebody with another certificate of the authority": await ca.issue("other", ["127.0.0.1"]),
  };
  const results = Object.entries(callers).map(async ([who, { cert_file, key_file, ca_file }]) => {
    const cert = await readFile(cert_file);
    const key = await readFile(key_file);
    const ca = await readFile(ca_file);
    const asPeer = async () => {
      const call = request({ host: "127.0.0.1", port: plan.peerPort, path: "/version", cert, key, ca, agent: false });
      const [response] = (await once(call.end(), "response")) as [IncomingMessage];
      response.resume();
    };
    const client = new EtcdClient({ endpoints: [plan.localUrl], timeoutMilliseconds: 2_000, tls: { cert, key, ca } });
    const responses = await Promise.allSettled([asPeer(), client.status()]);
    client.close();
    return [who, ...responses.map(({ status }) => status)];
  });
  assert.deepEqual(await Promise.all(results), [
    ["a member at a new address", "fulfilled", "fulfilled"],
    ["somebody with another certificate of the authority", "rejected", "rejected"],
  ]);
});

test("a member that was removed while stopped detects this at startup", async (t) => {
  const directory = await testDirectory(t);
  const members = await startMembers(t, directory);
  const [first, , third] = members;
  assert.ok(first !== undefined && third !== undefined);
  await Promise.all(members.map(({ etcd }) => etcd.whenServing()));
  const id = third.etcd.memberId;
  await third.etcd.stop();
  await withClient(first.plan, (client) => removeMember(client, third.etcd));
  const { etcd } = await startTestEtcd(t, third.plan, quick);
  const { reason } = await waitForState(etcd, ({ phase }) => phase === "removed");
  assert.equal(reason?.code, "etcd-member-removed");
  assert.ok((await readdir(third.plan.dataDirectory)).includes(`etcd-removed-${id ?? ""}-1`));
});

function decimal(memberId = ""): string {
  return BigInt(`0x${memberId}`).toString();
}

/** etcd rejects changes (`unhealthy cluster`) until its members have been connected for five seconds. */
async function removeMember(client: EtcdClient, etcd: ManagedEtcd): Promise<void> {
  for (;;) {
    try {
      await client.memberRemove(decimal(etcd.memberId));
      return;
    } catch (error) {
      if (!(error as Error).message.includes("unhealthy cluster")) throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, 200));
  }
}

async function startMembers(t: Parameters<typeof startTestEtcd>[0], directory: string, ca?: TestCa) {
  const ports = await freePorts(6);
  const scheme = ca === undefined ? "http" : "https";
  const initialCluster: InitialMember[] = [0, 1, 2].map((number) => ({
    name: `node-${number + 1}`,
    peerUrl: `${scheme}://127.0.0.1:${ports[2 * number + 1] ?? 0}`,
  }));
  return Promise.all(
    initialCluster.map(async ({ name }, number) => {
      const tls = await ca?.issue(name);
      const plan = testPlan(join(directory, name), {
        name,
        ports: ports.slice(2 * number, 2 * number + 2),
        start: { initialCluster, state: "new" },
        ...(tls === undefined ? {} : { tls }),
      });
      return { plan, ...(await startTestEtcd(t, plan, quick)) };
    }),
  );
}

/** Starts a process that runs etcd like a node does and reports when it is serving. */
async function startNodeProcess(plan: EtcdPlan, binary: object) {
  const script = `
    import pino from "pino";
    import { startManagedEtcd } from ${JSON.stringify(fileURLToPath(new URL("managed-etcd.ts", import.meta.url)))};
    const [plan, binary] = JSON.parse(process.env.TEST_ETCD);
    const etcd = await startManagedEtcd({ plan, binary, log: pino({ level: "silent" }) });
    await etcd.whenServing();
    process.stdout.write("serving");
  `;
  const node = spawn(process.execPath, ["--input-type=module", "--eval", script], {
    cwd: import.meta.dirname,
    env: { ...process.env, TEST_ETCD: JSON.stringify([plan, binary]) },
    stdio: ["ignore", "pipe", "inherit"],
  });
  const ended = once(node, "exit").then(() => {
    throw new Error("the process of the test ended early");
  });
  await Promise.race([once(node.stdout, "data"), ended]);
  ended.catch(() => undefined);
  return node;
}

function runningPid({ state }: ManagedEtcd): number {
  assert.ok(state.pid !== undefined);
  return state.pid;
}

async function readPid(plan: EtcdPlan): Promise<number> {
  return (JSON.parse(await readFile(join(plan.dataDirectory, "etcd.pid"), "utf8")) as { pid: number }).pid;
}
