/** The libp2p worker thread. If it dies, the node's API keeps serving and the worker is restarted. */
import { parentPort, workerData, type MessagePort } from "node:worker_threads";
import { getErrorMessage, P2pError } from "../errors.ts";
import type { CallMessage, FromWorker, ToWorker, WorkerSettings } from "../protocol.ts";
import { Peer } from "./peer.ts";

class WorkerThread {
  readonly #port: MessagePort;
  readonly #calls = new Map<number, AbortController>();
  #peer: Peer | undefined;

  constructor(port: MessagePort) {
    this.#port = port;
  }

  async start(settings: WorkerSettings): Promise<void> {
    this.#port.on("message", (message: ToWorker) => {
      this.#handle(message);
    });
    try {
      this.#peer = await Peer.start(settings, {
        send: (message) => {
          this.#send(message);
        },
      });
    } catch (error) {
      const code = error instanceof P2pError ? error.code : "p2p-start-failed";
      this.#send({ kind: "refused", code, message: getErrorMessage(error) });
      this.#port.close();
    }
  }

  #send(message: FromWorker): void {
    this.#port.postMessage(message);
  }

  #handle(message: ToWorker): void {
    switch (message.kind) {
      case "call":
        void this.#call(message);
        return;
      case "cancel":
        this.#calls.get(message.id)?.abort();
        return;
      case "members":
        this.#peer?.setMembers(message.members);
        return;
      case "allowed":
        this.#peer?.setAllowed(message.peers);
        return;
      case "peers":
        this.#peer?.setPeers(message.peers);
        return;
      case "publish":
        this.#peer?.publish(message.record);
        return;
      case "stop":
        void this.#stop();
    }
  }

  async #call(message: CallMessage): Promise<void> {
    const controller = new AbortController();
    this.#calls.set(message.id, controller);
    try {
      if (this.#peer === undefined) throw new P2pError("p2p-unavailable", "the libp2p host is still starting");
      const answer = await this.#peer.handleCall(message, controller.signal);
      this.#send({ kind: "answer", id: message.id, answer });
    } catch (error) {
      const code = error instanceof P2pError ? error.code : "internal-error";
      this.#send({ kind: "failure", id: message.id, code, message: getErrorMessage(error) });
    } finally {
      this.#calls.delete(message.id);
    }
  }

  async #stop(): Promise<void> {
    for (const controller of this.#calls.values()) controller.abort();
    await this.#peer?.stop();
    this.#port.close();
    // libp2p modules may leave timers behind, which are not worth waiting for.
    process.exit(0);
  }
}

if (parentPort === null) throw new Error("p2p/worker/worker.ts must run in a worker thread");
await new WorkerThread(parentPort).start(workerData as WorkerSettings);
