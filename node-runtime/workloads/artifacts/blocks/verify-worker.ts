/** The thread of `verify.ts`. */
import { serve } from "../../../common/worker-rpc.ts";
import { computeMac } from "./block.ts";

const api = {
  computeMac: (memory: ArrayBuffer, size: number, key: Uint8Array): { memory: ArrayBuffer; mac: Uint8Array } => ({
    memory,
    // A copy, because a slice of Node.js's buffer pool would be sent with the whole pool.
    mac: new Uint8Array(computeMac(Buffer.from(memory, 0, size), Buffer.from(key))),
  }),
};

export type VerifyApi = typeof api;

serve(api, { listMoved: (_method, result) => [(result as ReturnType<VerifyApi["computeMac"]>).memory] });
