/** Tests model preloading. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { recordingLog } from "../../../node/testing/in-process-node.ts";
import type { ModelCopy } from "../types.ts";
import { watchFleet } from "./fleet-watch.ts";
import type { KeepAlive } from "./operations.ts";
import { Preloader } from "./preloader.ts";
import { fakeBackend, fakeCopy, TestFleet, testSettings } from "./testing/fake-fleet.ts";

const pinned = { sizeBytes: 1, sizeVramBytes: 0, expiresAt: "2318-01-01T00:00:00Z" };
const expiring = { ...pinned, expiresAt: "2026-01-01T00:05:00Z" };

/** Creates a preloader for one backend. `next` returns its loads one at a time. */
function prepare(t: TestContext, models: readonly ModelCopy[], load?: () => Promise<void>) {
  const fleet = new TestFleet([fakeBackend("node-1/local", { models, local: true })]);
  const loads: [string, KeepAlive][] = [];
  let waiting = Promise.withResolvers<undefined>();
  let settings = testSettings({ preload: ["kept"], keep_alive: "10m" });
  const { log, records } = recordingLog();
  const preloader = new Preloader({
    settings: () => settings,
    localBackends: () => [{ id: "node-1/local", name: "local", url: "http://ollama", modelsDirectory: null }],
    fleet,
    log,
    now: () => Date.parse("2026-01-01T00:00:00Z"),
    load: async (_url, model, keepAlive) => {
      loads.push([model, keepAlive]);
      waiting.resolve(undefined);
      await load?.();
    },
  });
  t.after(watchFleet(fleet, preloader.wake.bind(preloader), 1));
  t.after(() => preloader.stop());
  const next = async (): Promise<[string, KeepAlive] | undefined> => {
    if (loads.length === 0) await waiting.promise;
    waiting = Promise.withResolvers();
    return loads.shift();
  };
  const configure = (inference: Record<string, unknown>): void => {
    settings = testSettings(inference);
    preloader.wake();
  };
  return { fleet, preloader, next, configure, records };
}

test("pins a listed model, reloads it if it was unloaded, and unpins it when it leaves the list", async (t) => {
  const { fleet, preloader, next, configure } = prepare(t, [fakeCopy("kept:latest"), fakeCopy("other:latest")]);
  const setLoaded = (loaded: ModelCopy["loaded"]): void => {
    const models = [fakeCopy("kept:latest", { loaded }), fakeCopy("other:latest", { loaded: pinned })];
    fleet.set([fakeBackend("node-1/local", { models })]);
  };
  preloader.start();
  assert.deepEqual(await next(), ["kept:latest", "forever"]);
  setLoaded(pinned);
  // A request set a keep-alive of five minutes, and the model was unloaded later.
  setLoaded(null);
  assert.deepEqual(await next(), ["kept:latest", "forever"]);
  setLoaded(pinned);
  configure({ preload: [], keep_alive: "10m" });
  assert.deepEqual(await next(), ["kept:latest", 600]);
});

test("pins a model that is only loaded temporarily", async (t) => {
  const { preloader, next } = prepare(t, [fakeCopy("kept:latest", { loaded: expiring })]);
  preloader.start();
  assert.deepEqual(await next(), ["kept:latest", "forever"]);
});

test("logs and retries a failed load", async (t) => {
  let failures = 1;
  const { preloader, next, records } = prepare(t, [fakeCopy("kept:latest")], () =>
    failures-- > 0 ? Promise.reject(new Error("no memory")) : Promise.resolve(),
  );
  preloader.start();
  await next();
  await next();
  assert.deepEqual(
    records.filter(({ level }) => level === 40).map(({ reason }) => reason),
    ["kept:latest on node-1/local: no memory"],
  );
});
