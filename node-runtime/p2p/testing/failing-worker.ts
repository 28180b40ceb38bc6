/** A worker for the supervisor tests. Its node ID selects a failure mode; any other ID runs normally. */
import { parentPort, workerData } from "node:worker_threads";
import type { WorkerSettings } from "../settings.ts";
import type { FromWorker } from "../protocol.ts";

const { nodeId } = workerData as WorkerSettings;
const started: FromWorker = { kind: "started", peerId: "peer", listening: [], announced: [] };

switch (nodeId) {
  case "exit":
    process.exit(3);
    break;
  case "throw":
    throw new Error("thrown in the worker");
  case "reject":
    void Promise.reject(new Error("rejected in the worker"));
    break;
  case "memory": {
    const kept: unknown[] = [];
    for (;;) kept.push({ number: kept.length, text: [kept.length] });
  }
  default:
    parentPort?.postMessage(started);
    parentPort?.on("message", () => process.exit(0));
}
