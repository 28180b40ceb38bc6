import assert from "node:assert/strict";
import { test } from "node:test";
import { readEvents } from "./pulumi.ts";
import { diagnostic, step } from "./testing/events.ts";

const deletion = step({ op: "delete", types: "logs:index:Sink", old: { severity: "debug" } });
const log = [diagnostic("debug", "a secret"), deletion].map((event) => `${JSON.stringify(event)}\n`).join("");

test("debug diagnostics are dropped, but not a step whose inputs look like one", () => {
  const { events, intact } = readEvents(log);
  assert.deepEqual([events.map(({ resourcePreEvent }) => resourcePreEvent?.metadata.op), intact], [["delete"], true]);
});

test("a log with a corrupted line is not intact", () => {
  assert.equal(readEvents(log.slice(0, -10)).intact, false);
});
