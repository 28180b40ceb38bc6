/** Observes and reboots hosts over SSH. Each error names the host and the cause. */
import { setTimeout as delay } from "node:timers/promises";
import { unitName } from "@quorumkit/components/internal/plan/systemd-unit.ts";
import {
  followMembers,
  isReady,
  listBacklogs,
  type MemberStatus,
  probeMembers,
} from "@quorumkit/components/internal/provider/cluster/formation.ts";
import { nodeApi } from "@quorumkit/components/internal/provider/cluster/node-api.ts";
import { poll } from "@quorumkit/components/internal/provider/core/requests.ts";
import { readJournal } from "@quorumkit/components/internal/provider/unit/remote-unit.ts";
import { isHealthy } from "@quorumkit/components/internal/provider/unit/service-handler.ts";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import type { WaitOptions } from "../recover/platform.ts";
import { decideNextHost, type HostStatus, listProblems } from "./next-host.ts";
import { formatJob, jobName, type JobStatus, readJobStatus, startJob } from "./reboot-job.ts";
import type { DeployedHost, DeployedHostCluster } from "./stack-state.ts";

export interface HostDriver {
  /** Waits until one of these hosts may reboot, and returns it. */
  waitForNext: (pending: readonly DeployedHost[]) => Promise<DeployedHost>;
  /** Drains the host, runs the command, and returns when the host has a new boot ID. */
  reboot: (host: DeployedHost, command: string | undefined) => Promise<void>;
  /** Waits until the host's node is ready and has its copies, and its services are healthy. */
  waitUntilHealthy: (host: DeployedHost) => Promise<void>;
}

/** Firewalls limit the rate of new SSH connections: ufw allows five in 30 s. */
const reconnectMilliseconds = 6_000;

export function createHostDriver(
  { cluster, joinToken, hosts }: DeployedHostCluster,
  { timeout, signal }: WaitOptions,
  log: (line: string) => void,
): HostDriver {
  const api = nodeApi(cluster, joinToken);
  const stalled = `${timeout / 1000} s without progress (--timeout)`;

  const readJob = async ({ ssh }: DeployedHost): Promise<JobStatus | string> => {
    const job = await readJobStatus(ssh, signal);
    if (typeof job === "string") await delay(reconnectMilliseconds, undefined, { signal });
    return job;
  };

  /** Returns a status for each host. Members are probed together, because only then do they report their views. */
  const observe = async (some: readonly DeployedHost[]): Promise<HostStatus[]> => {
    const jobs = await Promise.all(some.map(readJob));
    const nodes = await probeMembers(
      api,
      some.flatMap(({ node }) => node ?? []),
      signal,
    );
    const describe = async (host: DeployedHost, index: number): Promise<HostStatus> => {
      const node = nodes.find((each) => each.node.id === host.node?.id);
      const unavailable = describeUnavailable(jobs[index]);
      const problems =
        unavailable === undefined ? [...listNodeProblems(node), ...(await listFailedServices(host))] : [];
      return { host, node, unavailable, problems };
    };
    return Promise.all(some.map(describe));
  };

  /** Polls until `listUnmet` returns nothing, and prints each new reason once. */
  const waitFor = async (
    some: readonly DeployedHost[],
    listUnmet: (statuses: HostStatus[]) => string[],
    describeFailure: (statuses: HostStatus[]) => string,
  ): Promise<HostStatus[]> => {
    const printed = new Set<string>();
    const isDone = (statuses: HostStatus[]): boolean => {
      const unmet = listUnmet(statuses);
      for (const line of unmet) {
        const reason = line.replaceAll(/ \d+/g, "");
        if (!printed.has(reason)) log(`waiting: ${line}`);
        printed.add(reason);
      }
      return unmet.length === 0;
    };
    const measure = followMembers(log);
    const progressOf = (statuses: HostStatus[]) => measure(statuses.flatMap(({ node }) => node ?? []));
    const { done, seen } = await poll(() => observe(some), isDone, timeout, signal, progressOf);
    if (done) return seen;
    throw new Error([`${describeFailure(seen)} after ${stalled}:`, ...listUnmet(seen)].join("\n  "));
  };

  return {
    async waitForNext(pending) {
      const statuses = await waitFor(
        hosts.filter(({ isAway }) => !isAway),
        (seen) => decideNextHost(pending, seen).blockers,
        (seen) => `host ${decideNextHost(pending, seen).host.name} is not safe to reboot`,
      );
      return decideNextHost(pending, statuses).host;
    },

    async reboot(host, command) {
      const { name, ssh, node } = host;
      const before = await readJobStatus(ssh, signal);
      if (typeof before === "string") throw new Error(`host ${name}: ${before}`);
      await startJob(ssh, name, formatJob(node?.id, command), signal);
      const hasEnded = (job: JobStatus | string): boolean =>
        typeof job !== "string" && (job.bootId !== before.bootId || job.state !== "busy");
      const progressOf = (job: JobStatus | string) => (typeof job === "string" ? {} : { output: job.logLines });
      const { seen } = await poll(() => readJob(host), hasEnded, timeout, signal, progressOf);
      if (typeof seen === "string") throw new Error(`host ${name} is not back after ${stalled}: ${seen}`);
      if (seen.bootId !== before.bootId) return;
      const outcome = {
        busy: `is still running ${unitName(jobName)} after ${stalled}`,
        failed: "was not rebooted",
        idle: "has the same boot ID as before, so it was not rebooted",
      }[seen.state];
      throw new Error(`host ${name} ${outcome}. Last log lines:\n${await readJournal(ssh, jobName)}`);
    },

    async waitUntilHealthy(host) {
      await waitFor(
        [host],
        (seen) => seen.flatMap(listProblems),
        () => `host ${host.name} has rebooted, but is not healthy`,
      ).catch(async (error: unknown) => {
        if (signal.aborted || host.node === undefined) throw error;
        const journal = await readJournal(host.ssh, host.node.id).catch(getErrorMessage);
        throw new Error(`${getErrorMessage(error)}\nLast log lines:\n${journal}`, { cause: error });
      });
    },
  };
}

function describeUnavailable(job: JobStatus | string | undefined): string | undefined {
  if (typeof job === "string") return job;
  return job?.state === "busy" ? `it is shutting down, or running ${unitName(jobName)}` : undefined;
}

function listNodeProblems(status: MemberStatus | undefined): string[] {
  if (status === undefined) return [];
  const { node, response } = status;
  if (response === undefined) return [`${unitName(node.id)} does not respond`];
  return isReady(status) ? listBacklogs([status]) : [`${node.id} is not ready: ${response.reasons.join("; ")}`];
}

async function listFailedServices({ services }: DeployedHost): Promise<string[]> {
  const failed: string[] = [];
  for (const service of services) {
    if (!(await isHealthy(service).catch(() => false))) failed.push(`${unitName(service.name)} is not healthy`);
  }
  return failed;
}
