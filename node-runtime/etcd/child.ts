/** One process of etcd, from its start until it answers clients. */
import { connect } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import type { Logger } from "pino";
import { type ChildProcess, startProcess } from "../process/child-process.ts";
import { EtcdClient, type EtcdTls } from "../store/etcd/client.ts";
import { readMaterial } from "../tls/material.ts";
import type { EtcdBinary } from "./binary.ts";
import { EtcdError } from "./errors.ts";
import { metricsSocket } from "./metrics.ts";
import type { EtcdPlan } from "./plan.ts";
import { withTimerSlack } from "./timer-slack.ts";

/**
 * Starts it with nothing of the node's environment but the path, in a group of its own: a terminal's Ctrl+C is for the node,
 * which needs etcd to the end.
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
    return await withTimerSlack(() => startProcess(command, { cwd: plan.dataDirectory, detached: true, env, take }));
  } catch (error) {
    throw new EtcdError("etcd-missing", (error as Error).message, { cause: error });
  }
}

/** Waits until the member takes part in raft, with or without a majority. Given up when the signal says so. */
export async function untilTakingPart(plan: EtcdPlan, pid: number, signal: AbortSignal): Promise<void> {
  while (!(await canConnect(metricsSocket(plan, pid)))) await delay(25, undefined, { signal });
}

function canConnect(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ path });
    socket.once("connect", () => {
      socket.destroy();
      resolve(true);
    });
    socket.once("error", () => {
      resolve(false);
    });
  });
}

const askMilliseconds = 1_000;
const pauseMilliseconds = 50;
/** A majority is there sooner than that where nothing is wrong. */
const patienceMilliseconds = 10_000;

/** The certificates that a client of this etcd shows; undefined without TLS. @throws Error that names the file */
export async function readEtcdTls({ tls }: Pick<EtcdPlan, "tls">): Promise<EtcdTls | undefined> {
  if (tls === undefined) return undefined;
  const { cert, key, ca } = await readMaterial("p2p.tls", tls);
  return { cert, key, ...(ca === undefined ? {} : { ca }) };
}

/** Asks until the member answers, with or without a leader. Rejects only when the signal says so. */
export async function untilServing(plan: EtcdPlan, log: Logger, signal: AbortSignal): Promise<void> {
  const begin = performance.now();
  let told = false;
  for (;;) {
    const problem = await ask(plan, signal);
    if (problem === undefined) return;
    signal.throwIfAborted();
    if (!told && performance.now() - begin > patienceMilliseconds) {
      told = true;
      log.warn({ reason: problem }, "etcd runs but answers no clients yet: it waits for a majority of the members");
    }
    await delay(pauseMilliseconds, undefined, { signal });
  }
}

/** A new client each time, since certificates may have changed. @returns the reason where there is no answer */
async function ask(plan: EtcdPlan, signal: AbortSignal): Promise<string | undefined> {
  try {
    const tls = await readEtcdTls(plan);
    const client = new EtcdClient({
      endpoints: [plan.localUrl],
      timeoutMilliseconds: askMilliseconds,
      ...(tls === undefined ? {} : { tls }),
    });
    try {
      await client.status({ signal });
      return undefined;
    } finally {
      client.close();
    }
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
