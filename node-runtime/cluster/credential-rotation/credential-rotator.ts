/** Rotates credentials step by step, as far as the other nodes' progress allows. */
import { engineOfNode } from "@quorumkit/schema";
import type { Logger } from "pino";
import { Loop } from "../../common/loop.ts";
import type { LiveConfig } from "../../config/live-config.ts";
import type { PeerSigner } from "../peer-auth/signer.ts";
import type { NodeEntry } from "../presence/node-table.ts";
import {
  type RotatableCredential,
  isRotating,
  type CredentialSet,
  computeNextStep,
  type PeerCredentials,
} from "./next-step.ts";
import type { PeerCertificates } from "./peer-certificates.ts";
import { getCredentialPath, SharedSecret } from "./shared-secret.ts";
import type { RestartPermit } from "./restart-permit.ts";

/** All credentials that a node shares with its peers, and their rotation state. */
export class NodeCredentials {
  /** Undefined if nodes use no certificates or etcd is external. */
  certificates: PeerCertificates | undefined;
  joinToken: SharedSecret | undefined;
  adminToken: SharedSecret | undefined;
  /** Why each rotation is blocked, by credential name. */
  readonly waits = new Map<string, string>();

  /** Loads the tokens from the config and tracks changes. Certificates are added in the `security` phase. */
  static async open(live: LiveConfig, signer: PeerSigner | undefined): Promise<NodeCredentials> {
    const keys = new NodeCredentials();
    const common = { hasOthers: engineOfNode(live.current) === "etcd" };
    const path = (name: string): string => getCredentialPath(live.current.storage.dataDir, `${name}.json`);
    if (signer !== undefined) {
      const options = {
        name: "join token",
        path: path("join-token"),
        secret: live.joinToken,
        authenticatesPeers: true,
      };
      keys.joinToken = await SharedSecret.open({ ...common, ...options });
      keys.joinToken.subscribe((tokens) => {
        signer.useTokens(tokens);
      });
    }
    const secret = live.credentials.adminToken;
    const options = { name: "admin token", path: path("admin-token"), secret, authenticatesPeers: false };
    keys.adminToken = await SharedSecret.open({ ...common, ...options });
    live.subscribe(() => {
      keys.joinToken?.setDesired(live.joinToken);
      keys.adminToken?.setDesired(live.credentials.adminToken);
    });
    return keys;
  }

  get all(): readonly RotatableCredential[] {
    return this.#credentials;
  }

  /** Returns the credential state for the presence record. */
  describe(): Record<string, { accepts: string[]; shows: string }> {
    const copy = ({ accepts, shows }: CredentialSet) => ({ accepts: [...accepts], shows });
    return Object.fromEntries(this.#credentials.map(({ name, inUse }) => [name, copy(inUse)]));
  }

  /** One sentence per rotation in progress. Empty if only the configured credentials are accepted. */
  get pendingRotations(): string[] {
    const lines = this.#credentials.filter(isRotating).map(({ name }) => {
      const reason = this.waits.get(name);
      return reason === undefined ? `${name}: rotation in progress` : `${name}: ${reason}`;
    });
    return lines.length === 0 && this.certificates?.isChecking === true ? ["certificates: reloading"] : lines;
  }

  /** Call once the node is part of its cluster. */
  async markJoined(): Promise<void> {
    await Promise.all([this.joinToken?.markJoined(), this.adminToken?.markJoined()]);
  }

  get #credentials() {
    return [this.certificates, this.joinToken, this.adminToken].filter((credential) => credential !== undefined);
  }
}

interface CredentialRotatorOptions {
  nodeId: string;
  keys: NodeCredentials;
  nodes: () => readonly NodeEntry[];
  onStep: () => Promise<void>;
  /**
   * Requests permission to restart the local etcd.
   * @returns the permit, or the reason to wait
   */
  acquireRestartPermit: () => Promise<RestartPermit | string>;
  log: Pick<Logger, "info" | "warn">;
}

/** Milliseconds between checks of the other nodes, during a rotation and otherwise. */
const pollIntervals = { busy: 250, idle: 2_000 };

export class CredentialRotator {
  readonly #options: CredentialRotatorOptions;
  readonly #loop: Loop;

  /** Starts polling. */
  constructor(options: CredentialRotatorOptions) {
    this.#options = options;
    this.#loop = new Loop({
      round: (signal) => this.#poll(signal),
      onError: (error, consecutiveFailures) => {
        if (consecutiveFailures === 1)
          options.log.warn({ err: error }, "cannot rotate credentials; the old ones remain in use");
      },
    });
  }

  close(): Promise<void> {
    return this.#loop.close();
  }

  async #poll(signal: AbortSignal): Promise<number> {
    const { keys } = this.#options;
    let isBusy = false;
    for (const credential of keys.all) isBusy = (await this.#advance(credential, signal)) || isBusy;
    return isBusy ? pollIntervals.busy : pollIntervals.idle;
  }

  /**
   * Performs one step.
   * @returns whether more steps remain
   */
  async #advance(credential: RotatableCredential, signal: AbortSignal): Promise<boolean> {
    const { keys, onStep, log } = this.#options;
    const step = computeNextStep(credential.inUse, credential.desired, this.#getPeerCredentials(credential));
    keys.waits.delete(credential.name);
    if (step.kind === "done") return false;
    const reason =
      step.kind === "wait"
        ? `waiting for ${step.for.join(", ")}`
        : await this.#applyStep(credential, step.kind, signal);
    if (reason === undefined) {
      log.info({ keys: credential.name, step: step.kind, ...credential.inUse }, "credential rotation step completed");
      await onStep();
    } else keys.waits.set(credential.name, reason);
    return true;
  }

  /** @returns the reason to wait, if any */
  async #applyStep(
    credential: RotatableCredential,
    step: "accept" | "show" | "drop",
    signal: AbortSignal,
  ): Promise<string | undefined> {
    if (step === "show") return credential.show().then(() => undefined);
    if (!credential.disrupts) return credential[step](() => Promise.resolve()).then(() => undefined);
    const permit = await this.#options.acquireRestartPermit();
    if (typeof permit === "string") return permit;
    try {
      await credential[step](() => permit.restart(`credential rotation (${step} ${credential.name})`, signal));
    } finally {
      await permit.end();
    }
    return undefined;
  }

  #getPeerCredentials({ name, waitsForAbsent }: RotatableCredential): PeerCredentials[] {
    return this.#options.nodes().flatMap(({ nodeId, presence, member }): PeerCredentials[] => {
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
