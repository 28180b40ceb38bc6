/** Test helpers for the managed etcd: free ports, plans, certificates, and an etcd that stops with the test. */
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { issueCertificate, createCa, type KeyedCertificate } from "../../../components/provider/security/ca.ts";
import { testConfig, recordingLog } from "../../node/testing/in-process-node.ts";
import { startManagedEtcd, type ManagedEtcdOptions } from "../managed-etcd.ts";
import { planEtcd, type EtcdPlan, type EtcdStart } from "../plan.ts";
import type { EtcdState, ManagedEtcd } from "../supervisor.ts";

export type Test = Pick<TestContext, "after">;

const cleanups = new WeakMap<Test, (() => unknown)[]>();

/** Registers a cleanup. Cleanups run in reverse order, unlike node:test's `after` hooks. */
export function addCleanup(test: Test, cleanup: () => unknown): void {
  const existing = cleanups.get(test);
  if (existing !== undefined) {
    existing.push(cleanup);
    return;
  }
  const stack = [cleanup];
  cleanups.set(test, stack);
  test.after(async () => {
    for (let next = stack.pop(); next !== undefined; next = stack.pop()) await next();
  });
}

/** Creates a directory that is removed when the test ends. */
export async function testDirectory(test: Test): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), "quorumkit-managed-etcd-"));
  addCleanup(test, () => rm(directory, { recursive: true, force: true }));
  return directory;
}

/** Listens on an ephemeral port until the test ends. */
export async function occupyPort(test: Test): Promise<number> {
  const server = createServer();
  await new Promise<void>((resolve) => {
    server.listen(0, "127.0.0.1", resolve);
  });
  addCleanup(test, () => server.close());
  return (server.address() as AddressInfo).port;
}

export interface PlanOptions {
  name?: string;
  clusterName?: string;
  ports: readonly number[];
  start?: EtcdStart;
  tls?: { cert_file: string; key_file: string; ca_file: string };
  consensus?: Record<string, unknown>;
  storage?: Record<string, unknown>;
}

/** Creates a loopback plan with short timeouts. Without `start`, the member bootstraps its own cluster. */
export function testPlan(dataDirectory: string, options: PlanOptions): EtcdPlan {
  const { name = "node-1", clusterName = "test", ports, tls, storage } = options;
  const [clientPort, peerPort] = ports;
  const config = testConfig(dataDirectory, {
    node: { id: name },
    cluster: { name: clusterName },
    api: { host: "127.0.0.1" },
    consensus: {
      engine: "etcd",
      client_port: clientPort,
      peer_port: peerPort,
      heartbeat_interval: "50ms",
      election_timeout: "500ms",
      ...options.consensus,
    },
    ...(tls === undefined ? {} : { p2p: { tls: { enabled: true, ...tls } } }),
    ...(storage === undefined ? {} : { storage }),
  });
  const peerUrl = `${tls === undefined ? "http" : "https"}://127.0.0.1:${peerPort ?? 0}`;
  return planEtcd(config, options.start ?? { initialCluster: [{ name, peerUrl }], state: "new" });
}

export interface TestEtcd {
  etcd: ManagedEtcd;
  records: Record<string, unknown>[];
}

/** Starts an etcd that is stopped when the test ends. Its files are not removed. */
export async function startTestEtcd(
  test: Test,
  plan: EtcdPlan,
  options: Partial<ManagedEtcdOptions> = {},
): Promise<TestEtcd> {
  const { log, records } = recordingLog();
  const etcd = await startManagedEtcd({ plan, log, ...options });
  addCleanup(test, () => etcd.stop());
  return { etcd, records };
}

/** Resolves with the first matching state, including the current one. */
export function waitForState(etcd: ManagedEtcd, wanted: (state: EtcdState) => boolean): Promise<EtcdState> {
  return new Promise((resolve) => {
    const check = (state: EtcdState): void => {
      if (!wanted(state)) return;
      unsubscribe();
      resolve(state);
    };
    const unsubscribe = etcd.subscribe(check);
    check(etcd.state);
  });
}

const day = 86_400_000;

/** A test CA that uses the project's own certificate code. */
export class TestCa {
  readonly #directory: string;
  readonly #pair: KeyedCertificate;

  private constructor(directory: string, pair: KeyedCertificate) {
    this.#directory = directory;
    this.#pair = pair;
  }

  static async create(directory: string): Promise<TestCa> {
    const pair = await createCa("etcd tests", Date.now(), Date.now() + day);
    await mkdir(directory, { recursive: true });
    await writeFile(join(directory, "ca.crt"), pair.certificate);
    return new TestCa(directory, pair);
  }

  /** Issues a certificate and returns its files in the format of p2p.tls. */
  async issue(
    name: string,
    hosts: readonly string[] = ["127.0.0.1"],
  ): Promise<{ cert_file: string; key_file: string; ca_file: string }> {
    const { certificate, key } = await issueCertificate(this.#pair, { name, hosts }, Date.now(), Date.now() + day);
    const files = {
      cert_file: join(this.#directory, `${name}.crt`),
      key_file: join(this.#directory, `${name}.key`),
      ca_file: join(this.#directory, "ca.crt"),
    };
    await writeFile(files.cert_file, certificate);
    await writeFile(files.key_file, key, { mode: 0o600 });
    return files;
  }
}
