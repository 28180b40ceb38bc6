/** Tests what the provider waits for before it exits. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type ServerHttp2Session } from "node:http2";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { promisify } from "node:util";
import {
  type handleUnaryCall,
  type sendUnaryData,
  Server,
  ServerCredentials,
  type ServerUnaryCall,
} from "@grpc/grpc-js";
import engineGrpc from "@pulumi/pulumi/proto/engine_grpc_pb.js";
import type engineMessages from "@pulumi/pulumi/proto/engine_pb.js";
import emptyMessages from "google-protobuf/google/protobuf/empty_pb.js";
import { connectEngine, InFlightCalls, waitForEngineExit } from "./lifetime.ts";

test("waits until every in-flight call has responded", async () => {
  const pending: sendUnaryData<string>[] = [];
  const calls = new InFlightCalls();
  const method: handleUnaryCall<unknown, string> = (_call, callback) => {
    pending.push(callback);
  };
  const { update } = calls.track({ update: method }) as { update: typeof method };
  const events: string[] = [];
  const startCall = (name: string) => {
    update({} as unknown as ServerUnaryCall<unknown, string>, () => events.push(name));
  };
  startCall("first");
  startCall("second");
  const finished = calls.finished().then(() => events.push("finished"));
  pending[1]?.(null, "");
  await new Promise(setImmediate);
  assert.deepEqual(events, ["second"]);
  pending[0]?.(null, "");
  await finished;
  assert.deepEqual(events, ["second", "first", "finished"]);
});

test("treats the engine as exited when nothing listens, not when a connection breaks", async () => {
  const engine = createServer().listen(0, "127.0.0.1");
  await once(engine, "listening");
  let gone = false;
  const end = waitForEngineExit(`127.0.0.1:${(engine.address() as AddressInfo).port}`).then(() => (gone = true));
  const [first] = (await once(engine, "session")) as [ServerHttp2Session];
  first.destroy();
  const [second] = (await once(engine, "session")) as [ServerHttp2Session];
  assert.equal(gone, false);
  engine.close();
  second.destroy();
  await end;
});

test("only lines about waiting and progress are omitted from the final diagnostics", async (t) => {
  const ephemeral: string[] = [];
  const record: handleUnaryCall<InstanceType<typeof engineMessages.LogRequest>, unknown> = ({ request }, callback) => {
    if (request.getEphemeral()) ephemeral.push(request.getMessage());
    callback(null, new emptyMessages.Empty());
  };
  const engine = new Server();
  engine.addService(engineGrpc.EngineService, { log: record });
  const port = await promisify(engine.bindAsync.bind(engine))("127.0.0.1:0", ServerCredentials.createInsecure());
  t.after(() => {
    engine.forceShutdown();
  });
  const log = connectEngine(`127.0.0.1:${port}`);
  await log("urn", "info", "waiting: orders-1: not ready");
  await log("urn", "info", "progress: 5 keys");
  await log("urn", "info", "replacing pod orders-1");
  await log("urn", "warning", "waiting for the other regions");
  assert.deepEqual(ephemeral, ["waiting: orders-1: not ready", "progress: 5 keys"]);
});
