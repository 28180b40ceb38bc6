/**
 * Before it exits, the provider waits for the engine to exit and then for in-flight calls. Such a call may have stopped a
 * node that it still has to restart.
 */
import { EventEmitter, once } from "node:events";
import { connect } from "node:http2";
import { setTimeout as delay } from "node:timers/promises";
import { credentials, type handleUnaryCall, type UntypedServiceImplementation } from "@grpc/grpc-js";
import engineGrpc from "@pulumi/pulumi/proto/engine_grpc_pb.js";
import engineMessages from "@pulumi/pulumi/proto/engine_pb.js";

type Method = handleUnaryCall<unknown, unknown>;

/** Tracks the calls in flight. They continue even if the engine has exited. */
export class InFlightCalls {
  #open = 0;
  readonly #events = new EventEmitter();

  /** Wraps a service so that its calls are counted. All its methods must be unary. */
  track(service: UntypedServiceImplementation): UntypedServiceImplementation {
    const methods = Object.entries(service as Record<string, Method>);
    return Object.fromEntries(methods.map(([name, method]) => [name, this.#tracked(method)]));
  }

  /** Resolves when no call is in flight. */
  async finished(): Promise<void> {
    while (this.#open > 0) await once(this.#events, "answered");
  }

  #tracked(method: Method): Method {
    return (call, callback) => {
      this.#open += 1;
      method(call, (...response) => {
        this.#open -= 1;
        this.#events.emit("answered");
        callback(...response);
      });
    };
  }
}

/**
 * Resolves when nothing listens at the engine's address any more. Holds a connection open to detect this immediately.
 * Nothing else counts as an exit: a suspended engine does not respond, but resumes later.
 */
export async function waitForEngineExit(address: string): Promise<void> {
  while (!(await isConnectionRefused(address))) await delay(100);
}

/** Connects and waits until the connection closes. Returns true if it was refused. */
function isConnectionRefused(address: string): Promise<boolean> {
  return new Promise((resolve) => {
    let refused = false;
    connect(`http://${address}`)
      .on("error", (error: NodeJS.ErrnoException) => {
        refused = error.code === "ECONNREFUSED";
      })
      .on("close", () => {
        resolve(refused);
      });
  });
}

type Severity = "info" | "warning";

export type Log = (urn: string, severity: Severity, message: string) => Promise<void>;

/** Lines that an operation repeats while it runs. In the final diagnostics they would bury the error. */
const statusLine = /^(?:waiting|progress)\b/;

/** Connects to the engine at the address that it passed to the plugin. Without an address, logs go to stderr. */
export function connectEngine(address: string | undefined): Log {
  if (address === undefined) {
    return (_urn, severity, message) => {
      process.stderr.write(`${severity}: ${message}\n`);
      return Promise.resolve();
    };
  }
  const client = new engineGrpc.EngineClient(address, credentials.createInsecure());
  return (urn, severity, message) => {
    const request = new engineMessages.LogRequest();
    request.setUrn(urn);
    request.setMessage(message);
    request.setSeverity(severity === "info" ? engineMessages.LogSeverity.INFO : engineMessages.LogSeverity.WARNING);
    request.setEphemeral(severity === "info" && statusLine.test(message));
    // A failure to log must not fail the update.
    return new Promise((resolve) => {
      client.log(request, () => {
        resolve();
      });
    });
  };
}
