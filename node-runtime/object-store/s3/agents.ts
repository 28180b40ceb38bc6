/** The connection pools of an S3 client. */
import { Agent as HttpAgent } from "node:http";
import { Agent as HttpsAgent } from "node:https";
import type { OnReadOpts } from "node:net";
import { sharedLookup } from "../../common/shared-lookup.ts";

/**
 * The callers limit their transfers. With the SDK's limit of 50 connections, slow transfers would block all other requests,
 * and the wait for a connection would count toward the connection timeout.
 */
const options = { lookup: sharedLookup, keepAlive: true, maxSockets: Infinity };

/** All sockets share it, because the HTTP parser copies what it needs before the next read. */
const readBuffer = Buffer.allocUnsafeSlow(256 * 1024);

/** By default, a socket allocates 64 KiB for each read (measured: a fifth of the CPU time of a download). */
function withLargeReads<Agent extends HttpAgent>(agent: Agent): Agent {
  const connect = agent.createConnection.bind(agent);
  agent.createConnection = (connectOptions, callback) => {
    const onread: OnReadOpts = {
      buffer: readBuffer,
      callback: (length) => {
        socket?.emit("data", readBuffer.subarray(0, length));
        return true;
      },
    };
    const socket = connect({ ...connectOptions, onread } as typeof connectOptions, callback);
    return socket;
  };
  return agent;
}

export function createAgents(): { httpAgent: HttpAgent; httpsAgent: HttpsAgent } {
  return { httpAgent: withLargeReads(new HttpAgent(options)), httpsAgent: withLargeReads(new HttpsAgent(options)) };
}
