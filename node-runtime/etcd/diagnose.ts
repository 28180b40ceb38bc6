/** Relays etcd's output to the node's log and uses it to diagnose why etcd exited. */
import type { Logger } from "pino";
import * as z from "zod";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { maxLineLength, type ProcessExit } from "../process/child-process.ts";
import { EtcdError, type EtcdErrorCode } from "./errors.ts";
import type { EtcdPlan } from "./plan.ts";

const record = z.looseObject({
  level: z.string(),
  msg: z.string(),
  error: z.string().optional(),
  "local-member-id": z.string().optional(),
});

/** Maps etcd's log levels, some of which are fatal, to the node's. */
const levels: Readonly<Record<string, "debug" | "info" | "warn" | "error">> = {
  debug: "debug",
  info: "info",
  warn: "warn",
  error: "error",
  dpanic: "error",
  panic: "error",
  fatal: "error",
};

/** Logged at every start (the last by a member that has committed nothing for four seconds). No action needed. */
const harmlessMessages = [
  /simple token is not cryptographically signed/,
  /--snapshot-count is deprecated/,
  /failed to update storage version: .*missing term information/,
];

const membershipMessage = /^(?:added|removed|promote|updated) member$/;

export class LogRelay {
  readonly #log: Logger;
  #inStack = false;
  /** The member ID in hexadecimal, once etcd has logged it. */
  memberId: string | undefined;

  constructor(log: Logger) {
    this.#log = log;
  }

  /**
   * @param ending etcd is being stopped and logs errors about its closed listeners
   * @returns the line if it may explain an exit; never a stack trace
   */
  readonly take = (line: string, ending = false): string | undefined => {
    const parsed = record.safeParse(parseJson(line));
    if (parsed.success) {
      this.#inStack = false;
      return this.#relayRecord(parsed.data, ending);
    }
    // A panic is followed by the stack of every goroutine, which is of no use to an operator.
    if (/^goroutine \d+ /.test(line)) this.#inStack = true;
    if (this.#inStack) {
      this.#log.debug({ line }, "etcd: stack");
      return undefined;
    }
    this.#log[ending ? "debug" : "error"]({ line: line.slice(0, maxLineLength) }, "etcd output");
    return line;
  };

  #relayRecord({ level, msg, error, ...fields }: z.output<typeof record>, ending: boolean): string | undefined {
    this.memberId = fields["local-member-id"] ?? this.memberId;
    const own = Object.fromEntries(Object.entries(fields).filter(([name]) => name !== "ts" && name !== "stacktrace"));
    const message = error === undefined ? msg : `${msg}: ${error}`;
    // etcd logs at level info only for monitoring.log_raft_events.
    const isRaftEvent = fields["logger"] === "raft" || membershipMessage.test(msg);
    const harmless =
      ending || (level === "info" && !isRaftEvent) || harmlessMessages.some((pattern) => pattern.test(message));
    this.#log[harmless ? "debug" : (levels[level] ?? "warn")](
      { etcd: error === undefined ? own : { ...own, error } },
      `etcd: ${msg}`,
    );
    return harmless || level === "info" ? undefined : `${level}: ${message}`;
  }
}

interface FailureSignature {
  code: EtcdErrorCode;
  pattern: RegExp;
  describe: (match: RegExpExecArray, plan: EtcdPlan) => string;
}

/** The first match wins. */
const signatures: readonly FailureSignature[] = [
  {
    code: "etcd-member-removed",
    pattern: /permanently removed from the cluster/,
    describe: (_match, { name, clusterName }) =>
      `${name} was removed from cluster ${clusterName}. Its data was moved aside. Stop the node. To rejoin it ` +
      "as a new member, send add-node to a current member first",
  },
  {
    code: "etcd-disk-full",
    pattern: /no space left on device|disk quota exceeded/i,
    describe: (_match, plan) =>
      `the disk of ${plan.etcdDirectory}${plan.walDirectory === undefined ? "" : ` or ${plan.walDirectory}`} is full. ` +
      "Free some disk space: etcd restarts automatically, and no acknowledged writes are lost",
  },
  {
    code: "etcd-port-in-use",
    pattern: /listen \w+ (\S+):(\d+): bind: address already in use/,
    describe: ([, host = "", port = ""], plan) => {
      const option = Number(port) === plan.peerPort ? "consensus.peer_port" : "consensus.client_port";
      return `${option}: port ${port} is already in use on ${host}. Stop the process that uses it, or set ${option} to a different port`;
    },
  },
  {
    code: "etcd-address-unavailable",
    pattern: /listen \w+ (\S+): bind: cannot assign requested address/,
    describe: ([, address = ""]) =>
      `api.host: ${address} is not an address of this host. Set it to one of this host's addresses`,
  },
  {
    code: "etcd-data-newer",
    pattern: /version \\?"([\d.]+)\\?" is not supported|cluster cannot be downgraded|invalid downgrade/,
    describe: ([, version], plan) =>
      `${plan.etcdDirectory} was written by a newer etcd${version === undefined ? "" : ` (${version})`}. ` +
      "Run the quorumkit release that wrote it, or rejoin this node with an empty data directory",
  },
  {
    code: "foreign-data",
    pattern: /(?:cluster|member) ID mismatch/i,
    describe: (_match, plan) => describeForeignMember(plan),
  },
  {
    code: "etcd-data-damaged",
    pattern:
      /crc mismatch|checkInitialHashKV|found data inconsistency|data corruption|wal: .*corrupt|slice bounds out|failed to open database: .*(?:checksum error|invalid database|version mismatch)|freepages: |assertion failed: page|failed to unmarshal mvccpb|page \d+ already freed|unexpected fault address|failed to read WAL/i,
    describe: (_match, plan) => describeCorruption(plan),
  },
  {
    code: "etcd-data-in-use",
    pattern: /file already locked|failed to flock|resource temporarily unavailable/,
    describe: (_match, plan) =>
      `another etcd process is using ${plan.etcdDirectory}. Stop it, or set storage.data_dir to a different directory`,
  },
  {
    code: "etcd-permission",
    pattern: /(\/\S+)?: (?:bind: )?(permission denied|read-only file system)/,
    describe: ([, path = "", reason = ""], plan) =>
      `${path === "" ? plan.etcdDirectory : path}: ${reason}. Give the node's user (UID ${process.getuid?.() ?? "?"}) ` +
      "read and write access to it",
  },
  {
    code: "etcd-certificates",
    pattern: /tls: .*|x509: .*|open (\S+\.(?:pem|crt|key|cert)): .*/,
    describe: ([reason]) => `p2p.tls: etcd cannot use the certificates: ${reason}`,
  },
  {
    code: "etcd-peers-unreachable",
    pattern: /could not get cluster response|cannot fetch cluster info from peer urls|could not retrieve cluster info/i,
    describe: (_match, { start }) =>
      `none of the other members is responding (${start.initialCluster.map(({ peerUrl }) => peerUrl).join(", ")}). ` +
      "The node will retry; check that they are running and reachable from this host",
  },
  {
    code: "etcd-config-refused",
    pattern: /failed to verify flags: (.*)|error unmarshaling JSON: (.*)/,
    describe: ([, flags, json], plan) => `etcd rejected ${plan.configFile}: ${flags ?? json ?? ""}`,
  },
];

/** @param detail describes the corruption, if known */
export function describeCorruption({ etcdDirectory }: EtcdPlan, detail?: string): string {
  return (
    `the data in ${etcdDirectory} is corrupted or differs from the other members` +
    `${detail === undefined ? "" : ` (${detail})`}. Replace this node (replace-node), so that it copies their data`
  );
}

/** Indicates a member of a different cluster. etcd only logs a warning for it. */
export const foreignMemberPattern = /ignored by remote peer due to cluster ID mismatch/;

export function describeForeignMember({ name, clusterName, etcdDirectory }: EtcdPlan): string {
  return (
    `another member reports that ${name} belongs to a different cluster. One of the two has data from a cluster other ` +
    `than ${clusterName}: give that node an empty data directory (on this node, ${etcdDirectory}) and rejoin it`
  );
}

/** Matches the lines that etcd logs on a fatal exit. Lines from the Go runtime have no level. */
const fatalLinePattern =
  /^(?:fatal|panic|dpanic): |^warn: (?:server error|failed to verify flags)|^(?!(?:debug|info|warn|error): )/;

/** Determines the cause of an unexpected exit. */
export function diagnose({ code, signal, lastLines }: ProcessExit, plan: EtcdPlan): EtcdError {
  const newest = [...lastLines].reverse();
  // Prefer the fatal lines, because earlier errors may have been transient.
  const fatalLines = newest.filter((line) => fatalLinePattern.test(line));
  for (const signature of signatures) {
    for (const line of fatalLines.length > 0 ? fatalLines : newest.filter((line) => line.startsWith("error: "))) {
      const match = signature.pattern.exec(line);
      if (match !== null) return new EtcdError(signature.code, signature.describe(match, plan), { lastLines });
    }
  }
  const how = signal === null ? `exited with code ${code ?? "?"}` : `was killed by ${signal}`;
  const last = newest[0];
  return new EtcdError("etcd-failed", `etcd ${how}${last === undefined ? "" : `. Last output: ${last}`}`, {
    lastLines,
  });
}
