/** The libp2p worker thread. If it dies, the node's API keeps serving and the worker is restarted. */
import { parentPort, workerData } from "node:worker_threads";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import { serve } from "../../common/worker-rpc.ts";
import { P2pError } from "../errors.ts";
import type { LoadRecord } from "../load-records.ts";
import type { FetchedBlock, FetchRequest, FromWorker, KnownNode, Member } from "../protocol.ts";
import type { WorkerSettings } from "../settings.ts";
import { Peer } from "./peer.ts";

/** Undefined while the host starts. The main thread repeats its updates after the event `started`. */
let peer: Peer | undefined;
const fetches = new Map<number, AbortController>();

const api = {
  setMembers: (members: readonly Member[]) => peer?.setMembers(members),
  setConfigured: (allowed: readonly string[], nodes: readonly KnownNode[]) => peer?.setConfigured(allowed, nodes),
  publish: (record: LoadRecord) => peer?.gossip.publish(record),
  report: () => peer?.report(),
  cancelFetch: (id: number) => fetches.get(id)?.abort(),

  /** @throws P2pError, and no other error */
  async fetch(id: number, request: FetchRequest): Promise<FetchedBlock> {
    if (peer === undefined) throw new P2pError("p2p-unavailable", "the libp2p host is still starting");
    const controller = new AbortController();
    fetches.set(id, controller);
    try {
      return await peer.blocks.fetch(request, controller.signal);
    } catch (error) {
      throw error instanceof P2pError ? error : new P2pError("internal-error", getErrorMessage(error));
    } finally {
      fetches.delete(id);
    }
  },

  async stop(): Promise<void> {
    for (const controller of fetches.values()) controller.abort();
    await peer?.stop();
    parentPort?.close();
    // libp2p modules may leave timers behind, which are not worth waiting for.
    process.exit(0);
  },
};
export type P2pApi = typeof api;

function send(message: FromWorker): void {
  parentPort?.postMessage(message);
}

serve(api);
try {
  peer = await Peer.start(workerData as WorkerSettings, send);
} catch (error) {
  const code = error instanceof P2pError ? error.code : "p2p-start-failed";
  send({ kind: "refused", code, message: getErrorMessage(error) });
  parentPort?.close();
}
