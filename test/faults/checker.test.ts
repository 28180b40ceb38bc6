import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { checkHistory } from "./checker.ts";
import { folderFor } from "../support/temporary.ts";

/** Builds a history line from times in ns and the operation's fields. */
function line(client: number, call: number, end: number, operation: Record<string, unknown>): Record<string, unknown> {
  return { client, call, return: end, key: "a", outcome: "ok", ...operation };
}
const write = (client: number, call: number, end: number, value: string, more = {}) =>
  line(client, call, end, { kind: "write", value, ...more });
const read = (client: number, call: number, end: number, value: string | undefined, more = {}) =>
  line(client, call, end, { kind: "read", result: value === undefined ? {} : { value }, ...more });
const cas = (client: number, call: number, end: number, expected: string, value: string, applied: boolean) =>
  line(client, call, end, { kind: "cas", expected, value, result: { applied } });
const remove = (client: number, call: number, end: number, applied: boolean) =>
  line(client, call, end, { kind: "delete", result: { applied } });
const unknown = { outcome: "unknown", return: undefined };

/** Builds a history in which each queue operation ends before the next one starts. */
const sequence = (...operations: Record<string, unknown>[]) =>
  operations.map((operation, index) => line(index, 2 * index, 2 * index + 1, operation));
const submit = (task: number) => ({ kind: "submit", task, result: { applied: true } });
const claim = (task: number, token: number) => ({ kind: "claim", result: { applied: true, task, token } });
const emptyClaim = { kind: "claim", result: { applied: false } };
const status = (task: number, value?: string) => ({ kind: "status", task, result: { value } });
const accepted = (kind: string, task: number, token: number) => ({ kind, task, token, result: { applied: true } });
const rejected = (kind: string, task: number, token: number) => ({ kind, task, token, result: { applied: false } });
const unanswered = (operation: Record<string, unknown>) => ({ ...operation, ...unknown, result: undefined });
/** Task 0 is running with token 7, and token 5 is stale. */
const reclaimed = [submit(0), claim(0, 5), accepted("release", 0, 5), claim(0, 7)];

async function checkLines(t: TestContext, lines: readonly (Record<string, unknown> | string)[], seconds = 20) {
  const folder = folderFor(t);
  const file = join(folder, "history.jsonl");
  writeFileSync(file, lines.map((item) => (typeof item === "string" ? item : JSON.stringify(item))).join("\n"));
  return checkHistory(file, { seconds, pages: folder });
}

const good: Record<string, Record<string, unknown>[]> = {
  "nothing at all": [],
  "one after the other": [read(0, 0, 1, undefined), write(0, 2, 3, "x"), read(1, 4, 5, "x")],
  "reads beside a write may see either": [
    write(0, 0, 1, "x"),
    write(0, 2, 9, "y"),
    read(1, 3, 4, "x"),
    read(2, 5, 6, "y"),
  ],
  "keys don't touch each other": [write(0, 0, 1, "x"), read(1, 2, 3, undefined, { key: "b" })],
  "an unknown write that came later": [
    write(0, 0, 1, "x"),
    write(1, 2, 0, "y", unknown),
    read(0, 5, 6, "x"),
    read(0, 7, 8, "y"),
  ],
  "an unknown write that never came": [write(0, 0, 1, "x"), write(1, 2, 0, "y", unknown), read(0, 5, 6, "x")],
  "a failed write leaves nothing": [
    write(0, 0, 1, "x"),
    write(1, 2, 3, "y", { outcome: "failed" }),
    read(0, 5, 6, "x"),
  ],
  "one cas of two wins": [
    write(0, 0, 1, "x"),
    cas(0, 2, 9, "x", "y", true),
    cas(1, 2, 9, "x", "z", false),
    read(2, 10, 11, "y"),
  ],
  "a cas of absence": [
    line(0, 0, 1, { kind: "cas", value: "x", result: { applied: true } }),
    line(1, 2, 3, { kind: "cas", value: "y", result: { applied: false } }),
  ],
  "an unknown cas explains what was read": [
    write(0, 0, 1, "x"),
    line(1, 2, 0, { kind: "cas", expected: "x", value: "y", ...unknown }),
    read(0, 5, 6, "y"),
  ],
  deletes: [write(0, 0, 1, "x"), remove(0, 2, 3, true), remove(1, 4, 5, false), read(1, 6, 7, undefined)],
  "revisions rise": [
    write(0, 0, 1, "x", { result: { revision: 5 } }),
    line(0, 2, 3, { kind: "read", result: { value: "x", revision: 5 } }),
    write(0, 4, 5, "y", { result: { revision: 9 } }),
  ],
  "claims by priority, with tokens that increase only per task": sequence(
    submit(1),
    submit(2),
    submit(0),
    claim(2, 9),
    claim(1, 3),
    claim(0, 3),
    emptyClaim,
  ),
  "stale tokens are rejected, and complete is idempotent": sequence(
    ...reclaimed,
    rejected("complete", 0, 5),
    accepted("heartbeat", 0, 7),
    accepted("complete", 0, 7),
    accepted("complete", 0, 7),
    rejected("heartbeat", 0, 7),
    status(0, "completed"),
  ),
  "a repeated release has no effect": sequence(...reclaimed, accepted("release", 0, 5), status(0, "running")),
  "an unknown submit takes effect later": sequence(unanswered(submit(0)), emptyClaim, claim(0, 1)),
  "an unknown complete never takes effect": sequence(
    ...reclaimed,
    unanswered(accepted("complete", 0, 7)),
    status(0, "running"),
  ),
  "an unknown claim holds a task until the node releases it": sequence(
    submit(0),
    unanswered(emptyClaim),
    emptyClaim,
    status(0, "running"),
    claim(0, 2),
  ),
};

for (const [name, lines] of Object.entries(good)) {
  test(`linearizable: ${name}`, async (t) => {
    const { verdict, report } = await checkLines(t, lines);
    assert.deepEqual([verdict, report.ok, report.operations], ["linearizable", true, lines.length]);
  });
}

const bad: Record<string, { lines: Record<string, unknown>[]; offender: number | "either of the last two" }> = {
  "a stale read": { lines: [write(0, 0, 1, "x"), write(0, 2, 3, "y"), read(1, 4, 5, "x")], offender: 3 },
  "a lost write": { lines: [write(0, 0, 1, "x"), read(1, 4, 5, undefined)], offender: 2 },
  "a read that goes back": {
    lines: [write(0, 0, 1, "x"), write(0, 2, 20, "y"), read(1, 3, 4, "y"), read(2, 5, 6, "x")],
    offender: 4,
  },
  "a value from nowhere": { lines: [write(0, 0, 1, "x"), read(1, 4, 5, "z")], offender: 2 },
  "a failed write that is read": {
    lines: [write(0, 0, 1, "x"), write(1, 2, 3, "y", { outcome: "failed" }), read(0, 5, 6, "y")],
    offender: 3,
  },
  "a cas that two clients won": {
    lines: [write(0, 0, 1, "x"), cas(0, 2, 9, "x", "y", true), cas(1, 2, 9, "x", "z", true)],
    offender: "either of the last two",
  },
  "a cas that was refused for nothing": { lines: [write(0, 0, 1, "x"), cas(0, 2, 3, "x", "y", false)], offender: 2 },
  "a delete of what isn't there": { lines: [read(0, 0, 1, undefined), remove(0, 2, 3, true)], offender: 2 },
  "a delete that came back": { lines: [write(0, 0, 1, "x"), remove(0, 2, 3, true), read(0, 4, 5, "x")], offender: 3 },
  "a revision that goes back": {
    lines: [write(0, 0, 1, "x", { result: { revision: 5 } }), write(0, 4, 5, "y", { result: { revision: 5 } })],
    offender: 2,
  },
  "a value under another revision": {
    lines: [
      write(0, 0, 1, "x", { result: { revision: 5 } }),
      line(0, 2, 3, { kind: "read", result: { value: "x", revision: 6 } }),
    ],
    offender: 2,
  },
};

/** In each of these histories, the last operation is the violation. */
const badQueues: Record<string, Record<string, unknown>[]> = {
  "a double claim": [submit(0), claim(0, 1), claim(0, 2)],
  "a double claim after an unknown claim": [submit(0), unanswered(emptyClaim), claim(0, 1), claim(0, 2)],
  "a lost task": [submit(0), status(0)],
  "a lost completion": [...reclaimed, accepted("complete", 0, 7), status(0, "running")],
  "a task that is pending after its claim": [submit(0), claim(0, 1), status(0, "pending")],
  "a false empty response": [submit(0), emptyClaim],
  "two tasks missing after one unknown claim": [submit(0), submit(1), unanswered(emptyClaim), emptyClaim],
  "a claim out of priority order": [submit(0), submit(1), claim(0, 1)],
  "a complete with a stale token": [...reclaimed, accepted("complete", 0, 5)],
  "a heartbeat with a stale token": [...reclaimed, accepted("heartbeat", 0, 5)],
  "a release with a stale token": [...reclaimed, accepted("release", 0, 7), accepted("release", 0, 5)],
  "a valid token that is rejected": [...reclaimed, rejected("heartbeat", 0, 7)],
  "a repeated complete that is rejected": [...reclaimed, accepted("complete", 0, 7), rejected("complete", 0, 7)],
  "a token that does not increase": [...reclaimed, accepted("release", 0, 7), claim(0, 7)],
};
for (const [name, operations] of Object.entries(badQueues)) {
  bad[name] = { lines: sequence(...operations), offender: operations.length };
}

for (const [name, { lines, offender }] of Object.entries(bad)) {
  test(`not linearizable: ${name}`, async (t) => {
    const { verdict, report } = await checkLines(t, [...lines, write(9, 0, 1, "other", { key: "b" })]);
    assert.deepEqual([verdict, report.ok, report.violations?.length], ["violated", false, 1]);
    const [violation] = report.violations ?? [];
    assert.equal(violation?.key, "a");
    assert.ok(
      violation.offending.some(({ line }) =>
        offender === "either of the last two" ? line === 2 || line === 3 : line === offender,
      ),
      JSON.stringify(violation),
    );
    assert.match(readFileSync(violation.page ?? "", "utf8"), /<html/);
  });
}

const malformed: Record<string, [string, RegExp]> = {
  "not JSON": ['{"client": 0', /line 2: not an operation/],
  "an unknown member": ['{"client":0,"clients":1}', /line 2: not an operation: json: unknown field "clients"/],
  "no client": ['{"kind":"read","key":"a","call":1}', /line 2: client must be a whole number from 0/],
  "no key": ['{"client":0,"kind":"read","call":1}', /line 2: key is missing/],
  "an unknown kind": [
    '{"client":0,"kind":"add","key":"a","call":1,"return":2,"outcome":"ok"}',
    /line 2: kind must be read, write, cas, delete or a queue operation, got "add"/,
  ],
  "an unknown outcome": [
    '{"client":0,"kind":"read","key":"a","call":1,"return":2,"outcome":"fine"}',
    /line 2: outcome must be ok, failed or unknown, got "fine"/,
  ],
  "an end before the beginning": [
    '{"client":0,"kind":"write","key":"a","value":"x","call":3,"return":2,"outcome":"ok"}',
    /line 2: return must be a time in ns that is no earlier than call/,
  ],
  "a read without its result": [
    '{"client":0,"kind":"read","key":"a","call":1,"return":2,"outcome":"ok"}',
    /line 2: a read with outcome ok needs its result/,
  ],
  "a cas that doesn't say whether it was applied": [
    '{"client":0,"kind":"cas","key":"a","value":"x","call":1,"return":2,"outcome":"ok","result":{}}',
    /line 2: a cas with outcome ok needs result\.applied/,
  ],
  "a task out of range": [JSON.stringify(line(0, 1, 2, submit(10))), /line 2: a submit needs a task from 0 to 9/],
  "a key that is also a task type": [
    JSON.stringify(line(0, 1, 2, submit(0))),
    /line 2: "a" is both a key and a task type/,
  ],
};

for (const [name, [text, message]] of Object.entries(malformed)) {
  test(`bad input: ${name}`, async (t) => {
    await assert.rejects(checkLines(t, [write(0, 0, 1, "x"), text]), message);
  });
}

test("rejects a missing file", async () => {
  await assert.rejects(checkHistory("/nonexistent/history.jsonl"), /no such file/);
});

test("a history that cannot be checked in time is undecided, not linearizable", async (t) => {
  // Writes with unknown outcome that were never read: any of them may take effect at any time.
  const lines = Array.from({ length: 60 }, (_, number) => write(number, number, 0, `u${number}`, unknown));
  const { verdict, report } = await checkLines(t, [write(99, 0, 1, "x"), ...lines, read(99, 200, 201, "never")], 1);
  assert.deepEqual([verdict, report.ok, report.undecided], ["undecided", false, ["a"]]);
});
