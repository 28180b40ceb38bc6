import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import type { LocalData } from "./records.ts";
import {
  toResponse,
  getApiUrl,
  at,
  formationId,
  bootstrapRecord,
  joinRecord,
  member,
  members,
  names,
  createReport,
  view,
  createView,
} from "./testing/decision-fixtures.ts";
import { decideStart, type PeerResponse, type PeerReport } from "./decide.ts";
import { formationProtocol, toInitialCluster } from "./view.ts";

/** Arbitrary peer responses, mostly close to the expected one. */
const outcomes = (id: string): fc.Arbitrary<PeerResponse> => {
  const report = fc.record({
    nodeId: fc.constantFrom(id, id, id, "node-9"),
    cluster: fc.constantFrom("test", "test", "test", "other"),
    system: fc.constantFrom("coordinator", "coordinator", "coordinator", "ollamamax"),
    version: fc.constant("0.1.0"),
    protocol: fc.constantFrom(formationProtocol, formationProtocol, formationProtocol, 2),
    state: fc.constantFrom("fresh", "fresh", "founding", "founding", "member", "removed", "unknown"),
    clusterId: fc.constantFrom(null, "7"),
    formationId: fc.constantFrom(formationId, formationId, null, "another"),
    members: fc.constantFrom(members, members, members, members.slice(1), [...members, ...members.slice(2)]),
  });
  const outcome = fc.oneof(
    { weight: 8, arbitrary: report.map((each) => ({ kind: "responded" as const, report: each })) },
    { weight: 1, arbitrary: fc.constant({ kind: "unreachable" as const, detail: "connection refused" }) },
    { weight: 1, arbitrary: fc.constant({ kind: "refused" as const, code: "clock-skew", detail: "3 h" }) },
  );
  return outcome.map((each) => ({ id, apiUrl: getApiUrl(id), outcome: each }));
};

const ownStates: fc.Arbitrary<LocalData> = fc.constantFrom<LocalData>(
  { kind: "fresh" },
  { kind: "fresh" },
  { kind: "prepared", formation: bootstrapRecord },
  { kind: "prepared", formation: bootstrapRecord },
  { kind: "prepared", formation: { ...bootstrapRecord, formationId: "another" } },
  { kind: "prepared", formation: { ...bootstrapRecord, cluster: "other" } },
  { kind: "joining", formation: joinRecord },
  { kind: "started", formation: bootstrapRecord },
  { kind: "member", member, formation: bootstrapRecord },
  { kind: "member", member, formation: undefined },
  { kind: "member", member: { ...member, nodeId: "node-2" }, formation: bootstrapRecord },
  { kind: "lost", member },
  { kind: "removed", member: { ...member, removedAt: at } },
);

const inputs = fc.record({
  own: ownStates,
  view: fc.constantFrom(view, view, view, createView("node-1", { joinAddress: "http://node-4:8080" })),
  answers: fc.tuple(outcomes("node-2"), outcomes("node-3")),
});

test("bootstraps only if every configured member has agreed, or a running member came from the same bootstrap", () => {
  let bootstrapped = 0;
  let prepared = 0;
  fc.assert(
    fc.property(inputs, ({ own, view: ownView, answers: responses }) => {
      const decision = decideStart({ own, view: ownView, responses });
      if (decision.kind !== "bootstrap" && decision.kind !== "prepare") return;
      assert.equal(ownView.joinAddress, undefined);
      const ours = responses.flatMap(({ id, outcome }) =>
        outcome.kind === "responded" &&
        outcome.report.nodeId === id &&
        outcome.report.cluster === "test" &&
        outcome.report.system === "coordinator" &&
        outcome.report.protocol === formationProtocol
          ? [outcome.report]
          : [],
      );
      const sameLists = ours.every((report) => JSON.stringify(report.members) === JSON.stringify(members));
      assert.deepEqual(decision.initialCluster, toInitialCluster(members));
      if (decision.kind === "prepare") {
        prepared += 1;
        assert.ok(own.kind === "fresh" || own.kind === "prepared");
        assert.ok(ours.length === 2 && sameLists);
        assert.ok(ours.every(({ state }) => state === "fresh" || state === "founding"));
        return;
      }
      bootstrapped += 1;
      assert.ok(own.kind === "prepared");
      const noted = own.formation.formationId;
      const agreed = ours.filter((report) => report.formationId === noted);
      assert.ok(
        agreed.some(({ state }) => state === "member") ||
          (noted === formationId &&
            agreed.length === 2 &&
            sameLists &&
            agreed.every(({ state }) => state === "founding")),
      );
    }),
    { numRuns: 30_000 },
  );
  assert.ok(bootstrapped > 20 && prepared > 5, `${bootstrapped} and ${prepared}: the test looks at too few`);
});

test("resumes only on the node's own data, and otherwise reports every difference", () => {
  fc.assert(
    fc.property(inputs, ({ own, view: ownView, answers: responses }) => {
      const decision = decideStart({ own, view: ownView, responses });
      const record = own.kind === "fresh" ? names : "member" in own ? own.member : own.formation;
      const matches = record.cluster === "test" && record.nodeId === "node-1" && record.system === "coordinator";
      assert.equal(decision.kind === "foreign", !matches);
      assert.equal(decision.kind === "resume", matches && (own.kind === "member" || own.kind === "started"));
      if (own.kind === "lost" || own.kind === "joining")
        assert.ok(decision.kind === "join" || decision.kind === "wait");
      if (decision.kind === "wait") assert.ok(decision.reasons.length > 0);
    }),
    { numRuns: 5_000 },
  );
});

test("resumes at a new address that is not in the initial member list", () => {
  const resume = (peerUrl: string) => {
    const moved = members.map((each) => (each.id === "node-1" ? { ...each, peerUrl } : each));
    return decideStart({
      own: { kind: "member", member, formation: bootstrapRecord },
      view: createView("node-1", { members: moved }),
      responses: [],
    });
  };
  assert.deepEqual(resume(members[0]?.peerUrl ?? ""), { kind: "resume", start: bootstrapRecord.start });
  const start = { initialCluster: [], state: "existing" };
  assert.deepEqual(resume("http://elsewhere:2380"), { kind: "resume", start });
});

test("joins and never bootstraps if a member is running or a join address is set", () => {
  const running = toResponse(createReport("node-2", { state: "member", clusterId: "7", formationId }));
  const fresh = toResponse(createReport("node-3"));
  const own: LocalData = { kind: "fresh" };
  assert.deepEqual(decideStart({ own, view, responses: [running, fresh] }), {
    kind: "join",
    through: [getApiUrl("node-2")],
    knownByMajority: false,
  });
  const joiner = createView("node-1", { joinAddress: "http://node-4:8080" });
  const alone = decideStart({ own, view: joiner, responses: [fresh, toResponse(createReport("node-2"))] });
  assert.deepEqual(alone, { kind: "join", through: ["http://node-4:8080"], knownByMajority: false });
});

test("allows removing the old member only if a majority of one running cluster knows the node", () => {
  const run = (nodeId: string, overrides: Partial<PeerReport> = {}) =>
    toResponse(createReport(nodeId, { state: "member", clusterId: "7", formationId, ...overrides }));
  const known = (responses: PeerResponse[], own: LocalData = { kind: "fresh" }) => {
    const decision = decideStart({ own, view, responses });
    assert.ok(decision.kind === "join");
    return decision.knownByMajority;
  };
  assert.equal(known([run("node-2"), run("node-3")]), true);
  // Cases: one running and one without data; one without a cluster id; two clusters; one without this node in its config.
  assert.equal(known([run("node-2"), toResponse(createReport("node-3"))]), false);
  assert.equal(known([run("node-2"), run("node-3", { clusterId: null })]), false);
  assert.equal(known([run("node-2"), run("node-3", { clusterId: "8" })]), false);
  assert.equal(known([run("node-2"), run("node-3", { members: members.slice(1) })]), false);
  // Partially lost data needs an operator.
  assert.equal(known([run("node-2"), run("node-3")], { kind: "lost", member }), false);
});

test("reports which peer it is waiting for, and why", () => {
  const own: LocalData = { kind: "fresh" };
  const cases: [Partial<PeerReport>, RegExp][] = [
    [{ state: "unknown" }, /waits for node-2: .*has just started/],
    [{ state: "removed" }, /waits for node-2: it was removed/],
    [{ cluster: "other" }, /node-2: it belongs to cluster other, not test; correct cluster\.name/],
    [{ system: "maif" }, /node-2: its system is maif, not coordinator/],
    [{ protocol: 2 }, /node-2: its release 0\.1\.0 .*run the same release/],
    [{ members: members.slice(1) }, /node-2: .*it does not list node-1: add node-1/],
    [{ members: [...members, { id: "node-4", peerUrl: "http://x:1" }] }, /node-2: .*it also lists node-4/],
    [
      { members: members.map((each) => ({ ...each, peerUrl: "http://x:1" })) },
      /node-2: .*it lists node-1 at http:\/\/x:1, but this node lists it at http:\/\/127\.0\.0\.1:2380/,
    ],
  ];
  for (const [overrides, words] of cases) {
    const responses = [toResponse(createReport("node-2", overrides)), toResponse(createReport("node-3"))];
    const decision = decideStart({ own, view, responses });
    assert.ok(decision.kind === "wait");
    assert.equal(decision.reasons.length, 1);
    assert.match(decision.reasons[0] ?? "", words);
  }
  const wrongHost: PeerResponse = { ...toResponse(createReport("node-3")), id: "node-2" };
  const decision = decideStart({ own, view, responses: [wrongHost, toResponse(createReport("node-3"))] });
  assert.deepEqual(decision, {
    kind: "wait",
    reasons: ["waits for node-2: node-3 responds at its address; correct the host and port of node-2 in cluster.peers"],
  });
});

test("a single node bootstraps immediately", () => {
  const alone = createView("node-1", { members: members.slice(0, 1), peers: [] });
  const first = decideStart({ own: { kind: "fresh" }, view: alone, responses: [] });
  assert.ok(first.kind === "prepare");
  const formation = {
    ...bootstrapRecord,
    formationId: first.formationId,
    start: { ...bootstrapRecord.start, initialCluster: first.initialCluster },
  };
  const second = decideStart({ own: { kind: "prepared", formation }, view: alone, responses: [] });
  assert.deepEqual(second, { kind: "bootstrap", initialCluster: toInitialCluster(members.slice(0, 1)) });
});

test("with restore, only the first member restores, and only if every member reports that it has no data", () => {
  const decide = (nodeView: typeof view, responses: PeerResponse[]) =>
    decideStart({ own: { kind: "fresh" }, view: nodeView, responses, restores: true }).kind;
  const respondWithState = (id: string, state: PeerReport["state"]) => toResponse(createReport(id, { state }));
  const [first = "", second = "", third = ""] = members.map(({ id }) => id);
  const silent: PeerResponse = {
    id: third,
    apiUrl: getApiUrl(third),
    outcome: { kind: "unreachable", detail: "down" },
  };
  assert.equal(
    decide(createView(first), [respondWithState(second, "fresh"), respondWithState(third, "fresh")]),
    "restore",
  );
  assert.equal(
    decide(createView(second), [respondWithState(first, "fresh"), respondWithState(third, "fresh")]),
    "wait",
  );
  assert.equal(decide(createView(first), [respondWithState(second, "fresh"), silent]), "wait");
  assert.equal(
    decide(createView(first), [respondWithState(second, "fresh"), respondWithState(third, "member")]),
    "join",
  );
});
