/** Three Coordinator members behind the real load balancer: too many requests, paused members and idle workers. */
import type { TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { startBalancer } from "../../load-balancer/running-balancer.ts";
import { limitCpu } from "../../support/cgroup.ts";
import { requestJson } from "../../support/json-request.ts";
import { createCluster, startMembers } from "../../support/running-cluster.ts";
import { measure, sampleValue } from "../measure.ts";
import { getProcessTree } from "../processes.ts";
import { formatRequest, offer, type OpenLoopResult } from "./open-loop.ts";

export interface Phase extends OpenLoopResult {
  name: string;
  /** Relative to the phase that it is compared with. */
  ratio?: number;
  target?: string;
}

interface Subject {
  /** The port of the load balancer, and those of the members. */
  balanced: number[];
  direct: number[];
  listPids: () => Promise<number[]>;
  seconds: number;
}

/** For all members together. Otherwise this host could not generate ten times their capacity. */
const memberCores = 0.5;
const idleWorkers = 5_000;

const write = (index: number): string => formatRequest("PUT", `/api/v1/kv/bench/${index % 1_000}`, sampleValue);
const read = (index: number): string => formatRequest("GET", `/api/v1/kv/bench/${index % 1_000}`);
const submit = (): string => formatRequest("POST", "/api/tasks", `{"type":"unclaimed","payload":${sampleValue}}`);
const list = (): string => formatRequest("GET", "/api/tasks?limit=50");

async function startSubject(t: Pick<TestContext, "after">, command: string, seconds: number): Promise<Subject> {
  // The default timeouts, not the short ones of the tests.
  const consensus = { heartbeat_interval: undefined, election_timeout: undefined };
  const { members, remove } = await createCluster(3, { consensus, tasks: { max_queued: 1_000_000 } });
  t.after(remove);
  const nodes = await startMembers(members.map((member) => ({ ...member, command })));
  const backends = members.map(({ id, ports }) => ({ id, port: ports.api }));
  // One address stands for all clients.
  const loadBalancer = { rate_limits: { enabled: false }, connections: { per_client: 0 } };
  const { url } = await startBalancer(t, { backends, loadBalancer });
  await measure("load.ts", [url], "write", 64, 5);
  return {
    balanced: [Number(new URL(url).port)],
    direct: backends.map(({ port }) => port),
    listPids: async () => (await Promise.all(nodes.map(({ process }) => getProcessTree(process.pid ?? 0)))).flat(),
    seconds,
  };
}

async function overload(
  { balanced, seconds, listPids }: Subject,
  kind: string,
  request: () => string,
): Promise<Phase[]> {
  await offer(balanced, request, 1_000, 10);
  await delay(2_000);
  using limits = new DisposableStack();
  limits.use(limitCpu(await listPids(), memberCores));
  let peak = await offer(balanced, request, 200, seconds);
  for (let last = peak; last === peak || last.perSecond > 0.8 * last.sentPerSecond;) {
    last = await offer(balanced, request, 1.4 * last.sentPerSecond, seconds);
    if (last.perSecond > peak.perSecond) peak = last;
  }
  const run = async (name: string, rate: number, duration: number, target: string): Promise<Phase> => {
    const result = await offer(balanced, request, rate, duration);
    return { name: `${kind}: ${name}`, ...result, ratio: result.perSecond / peak.perSecond, target };
  };
  const phases = [
    { name: `${kind}: peak`, ...peak },
    await run("2x", 2 * peak.perSecond, 4 * seconds, "at least 0.8"),
    await run("10x", 10 * peak.perSecond, 4 * seconds, "at least 0.5"),
  ];
  return [...phases, await run("right after the overload", peak.sentPerSecond, seconds, "about 1")];
}

async function pauseMembers({ balanced, direct, seconds, listPids }: Subject): Promise<Phase[]> {
  const pids = await listPids();
  using limits = new DisposableStack();
  limits.use(limitCpu(pids, memberCores));
  const mixed = (index: number): string => (index % 2 === 0 ? write(index) : read(index));
  const loads = Promise.all([offer(direct, mixed, 50, 12 * seconds), offer(balanced, mixed, 50, 12 * seconds)]);
  for (let second = 0; second < 12 * seconds; second += 1) {
    for (const pid of pids) process.kill(pid, "SIGSTOP");
    await delay(800);
    for (const pid of pids) process.kill(pid, "SIGCONT");
    await delay(200);
  }
  const [peer, result] = await loads;
  return [
    { name: "paused 80%: direct", ...peer },
    { name: "paused 80%: load balancer", ...result, ratio: result.succeeded / peer.succeeded, target: "at least 0.9" },
  ];
}

async function addIdleWorkers({ balanced }: Subject): Promise<Phase[]> {
  // As long as one claim waits, so that every worker polls again during the measurement.
  const waitSeconds = 30;
  const peer = await offer(balanced, write, 200, waitSeconds);
  const args = [join(import.meta.dirname, "idle-workers.ts"), ...[...balanced, idleWorkers, waitSeconds].map(String)];
  const workers = promisify(execFile)(process.execPath, args);
  await delay((waitSeconds + 1) * 1_000);
  const result = await offer(balanced, write, 200, waitSeconds);
  const name = `writes: ${idleWorkers} idle workers, ${(await workers).stdout} claims rejected`;
  return [
    { name: "writes: no workers", ...peer },
    { name, ...result, ratio: result.p99Milliseconds / peer.p99Milliseconds, target: "p99 at most 2" },
  ];
}

export async function measureCluster(
  t: Pick<TestContext, "after">,
  command: string,
  seconds: number,
): Promise<{ phases: Phase[]; restarts: number; leaderChanges: number }> {
  const subject = await startSubject(t, command, seconds);
  const readTerm = async (): Promise<number> =>
    ((await requestJson(`http://127.0.0.1:${subject.direct[0]}/api/v1/ready`)).body as { term: number }).term;
  const pids = new Set(await subject.listPids());
  const term = await readTerm();
  const phases = [
    ...(await addIdleWorkers(subject)),
    ...(await pauseMembers(subject)),
    ...(await overload(subject, "submit", submit)),
    ...(await overload(subject, "list", list)),
  ];
  return {
    phases,
    restarts: (await subject.listPids()).filter((pid) => !pids.has(pid)).length,
    leaderChanges: (await readTerm()) - term,
  };
}
