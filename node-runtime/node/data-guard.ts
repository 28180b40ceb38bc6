/**
 * Keeps a member from serving an empty or a wrong copy of its cluster's data (see schema/identity.ts). A node without a
 * deployment record, such as one that is run by hand, is not guarded.
 */
import { readFile, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import type { NodeConfig } from "@quorumkit/schema";
import {
  type DataMarker,
  type DeploymentRecord,
  describeForeignData,
  describeMissingData,
  getRestoreKey,
  isOwnData,
  markerFile,
  mayBootstrap,
  parseMarker,
  parseRecord,
  recordFile,
} from "@quorumkit/schema/internal/identity.ts";
import type { Logger } from "pino";
import type { NodeState } from "../api/node-state.ts";
import { findData, getDataPaths } from "../backup/restore/data-paths.ts";
import { ifExists, writeJsonDurably } from "../cluster/durable-file.ts";

interface DataGuardDeps {
  config: { readonly current: NodeConfig };
  configFiles: readonly string[];
  state: Pick<NodeState, "data" | "starting">;
  log: Pick<Logger, "error">;
}

const pollMilliseconds = 1_000;

export class DataGuard {
  readonly #deps: DataGuardDeps;
  /** A member that has waited for its peers or for a restore since then has not lost any data, however long that takes. */
  readonly #startedAt = Date.now();

  constructor(deps: DataGuardDeps) {
    this.#deps = deps;
  }

  /** Waits until the node may open its data directory. A member without data continues if it has others to join. */
  async waitUntilAllowed(signal: AbortSignal): Promise<void> {
    const { config, state, log } = this.#deps;
    let reported: string | undefined;
    for (;;) {
      const refusal = await this.check();
      const { peers, joinAddress } = config.current.cluster;
      const mayJoin = joinAddress !== undefined || peers.some(({ role }) => role === "member");
      if (refusal === undefined || (state.data?.status === "missing" && mayJoin)) return;
      state.starting(refusal);
      if (refusal !== reported) log.error(refusal);
      reported = refusal;
      await delay(pollMilliseconds, undefined, { signal });
    }
  }

  /**
   * Returns why the node must neither use its data nor bootstrap a cluster, and reports that in the node's state.
   * @throws Error if a disk has appeared since the last check, or a file is corrupted
   */
  async check(): Promise<string | undefined> {
    const { config, state } = this.#deps;
    const { cluster, node, storage } = config.current;
    const record = await this.#readRecord();
    if (record === undefined) return undefined;
    const hasData = (await findData(getDataPaths(config.current))).length > 0;
    const found = hasData ? (await this.#readMarker())?.identity : undefined;
    const { status, identity } = state.data ?? {};
    if (hasData && (status === "missing" || (status === "foreign" && identity !== found))) {
      // The node has already read its keys from the directory that was there before.
      throw new Error(`the contents of ${storage.dataDir} were replaced while the node waited; restart the node`);
    }
    if (hasData) {
      const isAccepted = isOwnData(record, found) || record.permit?.allows === "any";
      state.data = { status: isAccepted ? "present" : "foreign", identity: found };
      return isAccepted ? undefined : describeForeignData(node.id, found ?? "", record.identity);
    }
    // A marker without data must not label what the node stores next.
    await ifExists(this.#markerPath, rm(this.#markerPath));
    const restoreKey = getRestoreKey(config.current);
    const isPermitted = mayBootstrap(record, restoreKey);
    state.data = isPermitted ? undefined : { status: "missing" };
    return isPermitted ? undefined : describeMissingData(cluster.name, record.identity, restoreKey !== undefined);
  }

  /** Marks the data as the cluster's. Call it once the store is open, and before the node serves. */
  async mark(): Promise<void> {
    const record = await this.#readRecord();
    if (record === undefined) return;
    const { config, state } = this.#deps;
    const { identity, path } = record;
    const marker: DataMarker = { identity, cluster: config.current.cluster.name, record: path };
    if (!isDeepStrictEqual(await this.#readMarker(), marker)) await writeJsonDurably(this.#markerPath, marker);
    state.data = { status: "present", identity };
  }

  get #markerPath(): string {
    return join(this.#deps.config.current.storage.dataDir, markerFile);
  }

  async #readMarker(): Promise<DataMarker | undefined> {
    const text = await ifExists(this.#markerPath, readFile(this.#markerPath, "utf8"));
    return text === undefined ? undefined : parseMarker(text, this.#markerPath);
  }

  /** Returns undefined for a node that stores no data, too. */
  async #readRecord(): Promise<(DeploymentRecord & { path: string }) | undefined> {
    const { node, consensus } = this.#deps.config.current;
    if (node.role !== "member" || consensus.mode === "external") return undefined;
    for (const file of this.#deps.configFiles) {
      const path = join(dirname(file), recordFile);
      const text = await ifExists(path, readFile(path, "utf8"), "--config");
      if (text === undefined) continue;
      const { permit, ...record } = parseRecord(text, path);
      const isExpired = permit?.expires !== undefined && Date.parse(permit.expires) < this.#startedAt;
      return { ...record, permit: isExpired ? undefined : permit, path };
    }
    return undefined;
  }
}
