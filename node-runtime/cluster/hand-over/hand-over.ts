/** Rotates credentials step by step, as far as the other nodes' progress allows. */
import { engineOfNode } from "@quorumkit/schema";
import type { Logger } from "pino";
import { Loop } from "../../common/loop.ts";
import type { LiveConfig } from "../../config/live-config.ts";
import type { PeerSigner } from "../peer-auth/signer.ts";
import type { NodeEntry } from "../presence/node-table.ts";
import { type HandedOver, isHandingOver, type Keys, nextStep, type OtherNode } from "./next-step.ts";
import type { PeerCertificates } from "./peer-certificates.ts";
import { keptPath, SharedSecret } from "./shared-secret.ts";
import type { Turn } from "./turn.ts";

/** All credentials that a node shares with its peers, and their rotation state. */
export class NodeKeys {
  /** Undefined if nodes use no certificates or etcd is external. */
  certificates: PeerCertificates | undefined;
  joinToken: SharedSecret | undefined;
  adminToken: SharedSecret | undefined;
  /** Why each rotation is blocked, by credential name. */
  readonly waits = new Map<string, string>();

  /** Loads the tokens from the config and tracks changes. Certificates are added in the `security` phase. */
  static async open(live: LiveConfig, signer: PeerSigner | undefined): Promise<NodeKeys> {
    const keys = new NodeKeys();
    const common = { hasOthers: engineOfNode(live.current) === "etcd" };
    const path = (name: string): string => keptPath(live.current.storage.dataDir, `${name}.json`);
    if (signer !== undefined) {
      const options = { name: "join token", path: path("join-token"), secret: live.joinToken, isProven: true };
      keys.joinToken = await SharedSecret.open({ ...common, ...options });
      keys.joinToken.follow((tokens) => {
        signer.useTokens(tokens);
      });
    }
    const secret = live.credentials.adminToken;
    const options = { name: "admin token", path: path("admin-token"), secret, isProven: false };
    keys.adminToken = await SharedSecret.open({ ...common, ...options });
    live.subscribe(() => {
      keys.joinToken?.want(live.joinToken);
      keys.adminToken?.want(live.credentials.adminToken);
    });
    return keys;
  }

  get all(): readonly HandedOver[] {
    return this.#kinds;
  }

  /** Returns the credential state for the presence record. */
  describe(): Record<string, { accepts: string[]; shows: string }> {
    const copy = ({ accepts, shows }: Keys) => ({ accepts: [...accepts], shows });
    return Object.fromEntries(this.#kinds.map(({ name, inUse }) => [name, copy(inUse)]));
  }

  /** One sentence per rotation in progress. Empty if only the configured credentials are accepted. */
  get handingOver(): string[] {
    const lines = this.#kinds.filter(isHandingOver).map(({ name }) => {
      const reason = this.waits.get(name);
      return reason === undefined ? `${name}: taken over` : `${name}: ${reason}`;
    });
    return lines.length === 0 && this.certificates?.isChecking === true ? ["certificates: read again"] : lines;
  }

  /** Call once the node is part of its cluster. */
  async joined(): Promise<void> {
    await Promise.all([this.joinToken?.joined(), this.adminToken?.joined()]);
  }

  get #kinds() {
    return [this.certificates, this.joinToken, this.adminToken].filter((kind) => kind !== undefined);
  }
}

interface HandOverOptions {
  nodeId: string;
  keys: NodeKeys;
  nodes: () => readonly NodeEntry[];
  /** Called after each step. */
  onStep: () => Promise<void>;
  /**
   * Requests permission to restart the local etcd.
   * @returns the permit, or the reason to wait
   */
  takeTurn: () => Promise<Turn | string>;
  log: Pick<Logger, "info" | "warn">;
}

/** Milliseconds between checks of the other nodes, during a rotation and otherwise. */
const pause = { busy: 250, idle: 2_000 };

export class HandOver {
  readonly #options: HandOverOptions;
  readonly #loop: Loop;

  /** Starts polling. */
  constructor(options: HandOverOptions) {
    this.#options = options;
    this.#loop = new Loop({
      round: (signal) => this.#look(signal),
      onError: (error, row) => {
        if (row === 1) options.log.warn({ err: error }, "keys can't be handed over now; the old ones stay in use");
      },
    });
  }

  close(): Promise<void> {
    return this.#loop.close();
  }

  async #look(signal: AbortSignal): Promise<number> {
    const { keys } = this.#options;
    let isBusy = false;
    for (const kind of keys.all) isBusy = (await this.#advance(kind, signal)) || isBusy;
    return isBusy ? pause.busy : pause.idle;
  }

  /**
   * Performs one step.
   * @returns whether more steps remain
   */
  async #advance(kind: HandedOver, signal: AbortSignal): Promise<boolean> {
    const { keys, onStep, log } = this.#options;
    const step = nextStep(kind.inUse, kind.wanted, this.#others(kind));
    keys.waits.delete(kind.name);
    if (step.kind === "done") return false;
    const reason =
      step.kind === "wait" ? `waits for ${step.for.join(", ")}` : await this.#take(kind, step.kind, signal);
    if (reason === undefined) {
      log.info({ keys: kind.name, step: step.kind, ...kind.inUse }, "keys handed over by a step");
      await onStep();
    } else keys.waits.set(kind.name, reason);
    return true;
  }

  /** @returns the reason to wait, if any */
  async #take(kind: HandedOver, step: "accept" | "show" | "drop", signal: AbortSignal): Promise<string | undefined> {
    if (step === "show") return kind.show().then(() => undefined);
    if (!kind.disrupts) return kind[step](() => Promise.resolve()).then(() => undefined);
    const turn = await this.#options.takeTurn();
    if (typeof turn === "string") return turn;
    try {
      await kind[step](() => turn.restart(`it is to ${step} ${kind.name}`, signal));
    } finally {
      await turn.end();
    }
    return undefined;
  }

  #others({ name, waitsForAbsent }: HandedOver): OtherNode[] {
    return this.#options.nodes().flatMap(({ nodeId, presence, member }): OtherNode[] => {
      if (nodeId === this.#options.nodeId) return [];
      if (presence === null) {
        // A node that has never run has only the new credentials, so it cannot start until the others present theirs.
        const hasRun = member?.started === true;
        return hasRun && waitsForAbsent ? [{ id: nodeId, keys: undefined }] : [];
      }
      // Earlier releases do not report credentials. A node without this kind of credential is ignored.
      if (presence.keys === undefined) return [{ id: nodeId, keys: undefined }];
      const found = presence.keys[name];
      return found === undefined ? [] : [{ id: nodeId, keys: found }];
    });
  }
}
