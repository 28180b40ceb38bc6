/** Tests what the provider waits for before it exits. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type ServerHttp2Session } from "node:http2";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import type { handleUnaryCall, sendUnaryData, ServerUnaryCall } from "@grpc/grpc-js";
import { InFlightCalls, waitForEngineExit } from "./lifetime.ts";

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
