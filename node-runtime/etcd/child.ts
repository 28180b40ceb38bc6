/** Spawns an etcd process and waits until it serves clients. */
import { connect } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import type { Logger } from "pino";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import { type ChildProcess, startProcess } from "../process/child-process.ts";
import { EtcdClient, type EtcdTls } from "../store/etcd/client.ts";
import { readMaterial } from "../tls/material.ts";
import type { EtcdBinary } from "./binary.ts";
import { EtcdError } from "./errors.ts";
import { metricsSocket } from "./metrics.ts";
import type { EtcdPlan } from "./plan.ts";

/**
 * Spawns etcd with only PATH in its environment. It gets its own process group, because Ctrl+C in a terminal is meant for
 * the node, which needs etcd until its shutdown completes.
 * @throws EtcdError etcd-missing
 */
export async function spawnEtcd(
  plan: EtcdPlan,
  { path, launcher }: EtcdBinary,
  take: (line: string, ending: boolean) => string | undefined,
): Promise<ChildProcess> {
  const command = [...launcher, path, "--config-file", plan.configFile];
  const env = { PATH: process.env["PATH"] ?? "" };
  try {
    return await withTimerSlack(() =>
      startProcess(command, { cwd: plan.dataDirectory, detached: true, env, onLine: take }),
    );
  } catch (error) {
    throw new EtcdError("etcd-missing", (error as Error).message, { cause: error });
  }
}

/** Waits until the member participates in Raft, with or without a quorum, or until the signal aborts. */
export async function waitUntilInRaft(plan: EtcdPlan, pid: number, signal: AbortSignal): Promise<void> {
  while (!(await canConnect(metricsSocket(plan, pid)))) await delay(25, undefined, { signal });
}

function canConnect(path: string): Promise<boolean> {
  const socket = connect({ path });
  return once(socket, "connect")
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy());
}

const probeTimeoutMilliseconds = 1_000;
const pauseMilliseconds = 50;
/** A healthy cluster reaches a quorum sooner than this. */
const warnAfterMilliseconds = 10_000;

/**
 * Returns the client certificates for this etcd, or undefined without TLS.
 * @throws Error that names the file
 */
export async function readEtcdTls({ tls }: Pick<EtcdPlan, "tls">): Promise<EtcdTls | undefined> {
  if (tls === undefined) return undefined;
  const { cert, key, ca } = await readMaterial("p2p.tls", tls);
  return { cert, key, ...(ca === undefined ? {} : { ca }) };
}

/** Polls until the member responds, with or without a leader. Rejects only if the signal aborts. */
export async function waitUntilServing(plan: EtcdPlan, log: Logger, signal: AbortSignal): Promise<void> {
  const begin = performance.now();
  let warned = false;
  for (;;) {
    const problem = await probeStatus(plan, signal);
    if (problem === undefined) return;
    signal.throwIfAborted();
    if (!warned && performance.now() - begin > warnAfterMilliseconds) {
      warned = true;
      log.warn(
        { reason: problem },
        "etcd is running but not serving clients yet: waiting for a majority of the members",
      );
    }
    await delay(pauseMilliseconds, undefined, { signal });
  }
}

/**
 * Uses a new client each time, because certificates may have changed.
 * @returns the error message, if any
 */
async function probeStatus(plan: EtcdPlan, signal: AbortSignal): Promise<string | undefined> {
  try {
    const tls = await readEtcdTls(plan);
    const client = new EtcdClient({ endpoints: [plan.localUrl], timeoutMilliseconds: probeTimeoutMilliseconds, tls });
    try {
      await client.status({ signal });
      return undefined;
    } finally {
      client.close();
    }
  } catch (error) {
    return getErrorMessage(error);
  }
}

/**
 * Whenever an idle etcd gets work, Go's monitor thread wakes every 20 µs for a while (golang/go#18236). A Linux timer slack
 * of 1 ms avoids most of these wake-ups (measured with 64 clients: saves a fifth of etcd's CPU time per write, and a single
 * client's latency is unchanged).
 */
const slackNanoseconds = 1_000_000;
const slackFile = "/proc/self/timerslack_ns";

/**
 * Processes that `start` spawns synchronously inherit the slack. Setting it later would require CAP_SYS_NICE. On systems
 * without this setting, they start without it.
 */
function withTimerSlack<Started>(start: () => Started): Started {
  let previous: string;
  try {
    previous = readFileSync(slackFile, "utf8");
    if (Number(previous) < slackNanoseconds) writeFileSync(slackFile, String(slackNanoseconds));
  } catch {
    return start();
  }
  try {
    return start();
  } finally {
    writeFileSync(slackFile, previous);
  }
}
