/** Starts the servers that the task benchmark compares. Each stops with the `resources` that it is given. */
import assert from "node:assert/strict";
import { chown, readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { run, tryRun } from "../../support/command.ts";
import { requestJson } from "../../support/json-request.ts";
import { freePorts } from "../../support/ports.ts";
import { createCluster, createNodeSetup, type NodeSetup, spawnNode } from "../../support/running-cluster.ts";
import { temporaryFolder } from "../../support/temporary.ts";
import { ensureDebianPackages, ensureEtcd, ensureRedis } from "../../support/toolchain.ts";
import { until } from "../../support/until.ts";
import { startProgram } from "../processes.ts";
import { queueName } from "./queue-client.ts";

export interface QueueServer {
  client: "coordinator" | "bullmq" | "pg-boss";
  /** The leader is the first. */
  addresses: string[];
  pids: number[];
}

/** The warm-up reaches this limit, so that each measured cycle also removes a task and its records. */
export const retainedTasks = 20_000;

const tasks = {
  max_queued: 2_000_000,
  retention: { max_finished_tasks: retainedTasks, max_operations: 2 * retainedTasks },
};
const delayedTasks = 1_000_000;
const postgresVersions = "/usr/lib/postgresql";
const nobody = 65_534;

async function startNodes(
  resources: AsyncDisposableStack,
  setups: readonly NodeSetup[],
  command: string,
): Promise<QueueServer> {
  const pids = await Promise.all(
    setups.map(async (setup) => {
      const node = await spawnNode({ ...setup, command });
      resources.defer(async () => {
        node.process.kill();
        await node.ended;
      });
      return node.process.pid ?? 0;
    }),
  );
  return { client: "coordinator", addresses: setups.map(({ url }) => url), pids };
}

export async function startNode(resources: AsyncDisposableStack, program: string): Promise<QueueServer> {
  const setup = await createNodeSetup({ tasks });
  resources.defer(setup.remove);
  return startNodes(resources, [setup], program);
}

export async function submitMany(
  address: string | undefined,
  count: number,
  fields = (_index: number) => ({}),
): Promise<void> {
  const payload = { text: "x".repeat(90) };
  const batch = Array.from({ length: 1_000 }, (_, index) => ({ type: queueName, payload, ...fields(index) }));
  const request = { method: "POST", body: { tasks: batch }, timeout: 60_000 };
  for (let submitted = 0; submitted < count; submitted += batch.length) {
    const { status, body } = await requestJson(`${address ?? ""}/api/v1/tasks/batch`, request);
    assert.equal(status, 200, JSON.stringify(body));
  }
}

/** The delayed tasks have the type of the measured ones, and are due on the next day. */
export async function startDelayedNode(resources: AsyncDisposableStack, program: string): Promise<QueueServer> {
  const server = await startNode(resources, program);
  await submitMany(server.addresses[0], delayedTasks, (index) => ({ delay_seconds: 86_400 + index }));
  return server;
}

export async function startCluster(resources: AsyncDisposableStack, program: string): Promise<QueueServer> {
  process.env["QUORUMKIT_ETCD"] ??= await ensureEtcd();
  // The default timeouts, not the short ones of the tests.
  const consensus = { heartbeat_interval: undefined, election_timeout: undefined };
  const { members, remove } = await createCluster(3, { consensus, tasks });
  resources.defer(remove);
  const { client, addresses, pids } = await startNodes(resources, members, program);
  const leader = await until("a member leads", 60_000, async () => {
    const responses = await Promise.all(addresses.map((address) => requestJson(`${address}/api/v1/cluster/leader`)));
    const index = responses.findIndex(({ body }) => (body as { is_self?: boolean }).is_self === true);
    return index === -1 ? undefined : index;
  });
  const rotate = <Item>(items: Item[]): Item[] => [...items.slice(leader), ...items.slice(0, leader)];
  return { client, addresses: rotate(addresses), pids: rotate(pids) };
}

export async function startRedis(resources: AsyncDisposableStack): Promise<QueueServer> {
  const { path } = resources.use(temporaryFolder());
  const [port = 0] = await freePorts(1);
  const config = {
    bind: "127.0.0.1",
    port: String(port),
    dir: path,
    save: "",
    appendonly: "yes",
    appendfsync: "always",
  };
  const log = join(path, "log");
  const flags = Object.entries(config).flatMap(([name, value]) => [`--${name}`, value]);
  const redis = startProgram([await ensureRedis(), ...flags], { log });
  resources.defer(redis.stop);
  await until(
    "Redis is ready",
    90_000,
    async () => (await readFile(log, "utf8")).includes("Ready to accept") || undefined,
  );
  return { client: "bullmq", addresses: [`redis://127.0.0.1:${port}`], pids: [redis.process.pid ?? 0] };
}

/** PostgreSQL refuses to run as root. It is Debian's build, because `nobody` cannot read root's tool cache. */
export async function startPostgres(resources: AsyncDisposableStack): Promise<QueueServer> {
  await ensureDebianPackages(["postgresql"]);
  const newest = Math.max(...(await readdir(postgresVersions)).map(Number));
  const bin = join(postgresVersions, String(newest), "bin");
  const { path } = resources.use(temporaryFolder());
  const isRoot = process.getuid?.() === 0;
  if (isRoot) await chown(path, nobody, nobody);
  const user = isRoot ? ["setpriv", `--reuid=${nobody}`, `--regid=${nobody}`, "--clear-groups"] : ["env"];
  const data = `--pgdata=${join(path, "data")}`;
  const [command, ...args] = [...user, join(bin, "initdb"), data, "--username=bench", "--auth=trust", "--locale=C"];
  await run(command, args, { cwd: path });
  const [port = 0] = await freePorts(1);
  const config = {
    listen_addresses: "127.0.0.1",
    port,
    unix_socket_directories: "",
    fsync: "on",
    synchronous_commit: "on",
    shared_buffers: "1GB",
    max_wal_size: "4GB",
    jit: "off",
  };
  const flags = Object.entries(config).map(([name, value]) => `--${name}=${value}`);
  const postgres = startProgram([...user, join(bin, "postgres"), "-D", join(path, "data"), ...flags], {
    log: join(path, "log"),
  });
  resources.defer(postgres.stop);
  const address = `postgres://bench@127.0.0.1:${port}/postgres`;
  await until(
    "PostgreSQL is ready",
    90_000,
    async () => (await tryRun(join(bin, "pg_isready"), ["--dbname", address])).code === 0 || undefined,
  );
  return { client: "pg-boss", addresses: [address], pids: [postgres.process.pid ?? 0] };
}
