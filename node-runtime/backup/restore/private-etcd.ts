/** A temporary etcd on the loopback interface that runs only during a restore. */
import { once } from "node:events";
import { createWriteStream } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import pino from "pino";
import type { EtcdBinary } from "../../etcd/binary.ts";
import { startManagedEtcd } from "../../etcd/managed-etcd.ts";
import { type EtcdPlan, logDirectory, formatUrl } from "../../etcd/plan.ts";
import { EtcdClient } from "../../store/etcd/client.ts";
import { openEtcdStore } from "../../store/etcd/etcd-store.ts";
import { startMemberMonitor } from "../../store/etcd/monitor.ts";
import type { Store } from "../../store/store.ts";
import { createProgressCounter } from "../../common/progress.ts";

/** Returns loopback ports that were free a moment ago. */
export async function freePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer());
  const ports = await Promise.all(
    servers.map(async (server) => {
      server.listen(0, "127.0.0.1");
      await once(server, "listening");
      return (server.address() as AddressInfo).port;
    }),
  );
  await Promise.all(servers.map((server) => once(server.close(), "close")));
  return ports;
}

const host = "127.0.0.1";
const memberName = "restore";
const callMilliseconds = 60_000;

interface PrivateEtcdOptions {
  readonly binary: EtcdBinary;
  /** etcd's data is in the subdirectory `etcd`. Existing data is reused. */
  readonly directory: string;
  readonly quotaBytes: number;
  readonly signal?: AbortSignal | undefined;
}

interface PrivateEtcd {
  readonly client: EtcdClient;
  openStore(): Promise<Store>;
  /** Writes a snapshot file for `etcdutl snapshot restore`. */
  snapshotTo(path: string): Promise<void>;
  stop(): Promise<void>;
}

/**
 * Starts etcd and waits until it serves requests.
 * @throws EtcdError
 */
export async function startPrivateEtcd(options: PrivateEtcdOptions): Promise<PrivateEtcd> {
  const { binary, signal } = options;
  const plan = await privatePlan(options);
  const etcd = await startManagedEtcd({ plan, binary, signal, log: pino({ level: "silent" }) });
  const client = new EtcdClient({ endpoints: [plan.localUrl], timeoutMilliseconds: callMilliseconds });
  const closers: (() => Promise<void> | void)[] = [];
  const stop = async (): Promise<void> => {
    for (const close of closers.splice(0).reverse()) await close();
    client.close();
    await etcd.stop();
  };
  try {
    await etcd.whenServing(signal);
  } catch (error) {
    await stop();
    throw error;
  }
  return {
    client,
    stop,
    openStore: async () => {
      const monitor = startMemberMonitor(client);
      closers.push(() => {
        monitor.close();
      });
      const store = await openEtcdStore({
        client,
        monitor,
        cacheBytes: 0,
        maximumBatch: 1,
        requestTimeoutMilliseconds: callMilliseconds,
      });
      closers.push(() => store.close());
      return store;
    },
    snapshotTo: (path) => writeSnapshot(client, path),
  };
}

export function writeSnapshot(client: EtcdClient, path: string): Promise<void> {
  return pipeline(snapshotChunks(client), createWriteStream(path, { flags: "wx", mode: 0o600, flush: true }));
}

async function* snapshotChunks(client: EtcdClient): AsyncGenerator<Buffer, void> {
  const onBytes = createProgressCounter("snapshot bytes saved");
  for await (const { blob } of client.snapshot()) {
    yield blob;
    onBytes(blob.length);
  }
}

/** The peer URL is unused, but etcd requires one. */
async function privatePlan({ directory, quotaBytes, binary }: PrivateEtcdOptions): Promise<EtcdPlan> {
  const [clientPort = 0, peerPort = 0] = await freePorts(2);
  const clientUrl = formatUrl("http", host, clientPort);
  const peerUrl = formatUrl("http", host, peerPort);
  return {
    name: memberName,
    clusterName: memberName,
    system: memberName,
    dataDirectory: directory,
    etcdDirectory: join(directory, "etcd"),
    walDirectory: undefined,
    logDirectory: logDirectory({ dataDir: directory, walDir: undefined }),
    configFile: join(directory, "etcd.yaml"),
    listenHost: host,
    clientPort,
    peerPort,
    clientUrl,
    peerUrl,
    localUrl: clientUrl,
    tls: undefined,
    start: { initialCluster: [{ name: memberName, peerUrl }], state: "new" },
    heartbeat: 50,
    election: 500,
    quota: quotaBytes,
    logRaftEvents: false,
    snapshotCount: 10_000,
    // It has no followers, and all restored data passes through its log. etcd would read 0 as 5,000.
    catchUpEntries: 1,
    keptRevisions: 5_000,
    binary: binary.path,
  };
}
