import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import type { LocalData } from "./records.ts";
import {
  toResponse,
  getApiUrl,
  formationId,
  bootstrapRecord,
  member,
  members,
  createReport,
  createView,
} from "./testing/decision-fixtures.ts";
import { decideStart, type PeerResponse } from "./decide.ts";

/** A node in the model: its disk, and the in-memory state of its current run. */
interface ModelNode {
  up: boolean;
  prepared: boolean;
  /** Since when its etcd has had data, or undefined if it has none. */
  dataSince: number | undefined;
  /** Lifetimes of the data that its disk lost. */
  lost: { since: number; until: number }[];
  /** Whether etcd was started in the current run. */
  running: boolean;
  marker: boolean;
  responses: Map<string, PeerResponse>;
}

interface Action {
  kind: "ask" | "decide" | "round" | "data" | "confirm" | "crash" | "boot" | "replace";
  node: number;
  peer: number;
}

const actions = fc.array(
  fc.record({
    kind: fc.oneof(
      { weight: 6, arbitrary: fc.constantFrom("ask" as const, "round" as const) },
      { weight: 3, arbitrary: fc.constantFrom("decide" as const, "data" as const, "boot" as const) },
      { weight: 1, arbitrary: fc.constantFrom("confirm" as const, "crash" as const, "replace" as const) },
    ),
    node: fc.nat(2),
    peer: fc.nat(1),
  }),
  { minLength: 20, maxLength: 250 },
);

class Model {
  readonly nodes: ModelNode[] = members.map(() => ({
    up: true,
    prepared: false,
    dataSince: undefined,
    lost: [],
    running: false,
    marker: false,
    responses: new Map<string, PeerResponse>(),
  }));
  founded = 0;
  wipedWithData = 0;
  #time = 0;

  run(action: Action): void {
    this.#time += 1;
    const node = this.#node(action.node);
    const peers = [0, 1, 2].filter((index) => index !== action.node);
    switch (action.kind) {
      case "ask":
        if (node.up && !node.running) this.#ask(node, peers[action.peer] ?? 0);
        break;
      case "decide":
        if (node.up && !node.running && node.responses.size === 2) this.#decide(node, action.node);
        break;
      case "round":
        for (const peer of [0, 1]) this.run({ ...action, kind: "ask", peer });
        this.run({ ...action, kind: "decide" });
        break;
      case "data":
        if (node.running) node.dataSince ??= this.#time;
        break;
      case "confirm":
        if (
          node.running &&
          this.nodes.filter(({ running, dataSince }) => running && dataSince !== undefined).length >= 2
        ) {
          node.marker = node.dataSince !== undefined;
        }
        break;
      case "crash":
        Object.assign(node, { up: false, running: false, responses: new Map() });
        break;
      case "boot":
        node.up = true;
        break;
      case "replace":
        if (node.dataSince !== undefined) {
          node.lost.push({ since: node.dataSince, until: this.#time });
          this.wipedWithData += 1;
        }
        Object.assign(node, {
          running: false,
          prepared: false,
          dataSince: undefined,
          marker: false,
          responses: new Map(),
        });
    }
  }

  #node(index: number): ModelNode {
    const node = this.nodes[index];
    assert.ok(node !== undefined);
    return node;
  }

  #ask(node: ModelNode, index: number): void {
    const peer = this.#node(index);
    const id = members[index]?.id ?? "";
    const state = peer.running || peer.dataSince !== undefined ? "member" : peer.prepared ? "founding" : "fresh";
    const response: PeerResponse = peer.up
      ? toResponse(createReport(id, { state, formationId: state === "fresh" ? null : formationId }))
      : { id, apiUrl: getApiUrl(id), outcome: { kind: "unreachable", detail: "" } };
    node.responses.set(id, response);
  }

  #decide(node: ModelNode, index: number): void {
    const localUrls = createView(members[index]?.id ?? "");
    const record = { ...bootstrapRecord, nodeId: localUrls.nodeId };
    const own: LocalData = node.marker
      ? { kind: "member", member: { ...member, nodeId: localUrls.nodeId }, formation: record }
      : node.dataSince !== undefined
        ? { kind: "started", formation: record }
        : node.prepared
          ? { kind: "prepared", formation: record }
          : { kind: "fresh" };
    const decision = decideStart({ own, view: localUrls, responses: [...node.responses.values()] });
    node.responses.clear();
    if (decision.kind === "prepare") node.prepared = true;
    if (decision.kind === "resume") node.running = true;
    if (decision.kind !== "bootstrap") return;
    node.running = true;
    this.founded += 1;
    // A node whose lost data coexisted with surviving data could vote twice, so it must not bootstrap.
    for (const other of this.nodes) {
      const { dataSince } = other;
      if (other === node || dataSince === undefined) continue;
      assert.ok(
        !node.lost.some(({ until }) => until > dataSince),
        `${localUrls.nodeId} founds again beside older data`,
      );
    }
  }
}

test("no node bootstraps next to a cluster that it belonged to, under any crashes and disk losses", (t) => {
  let bootstrapped = 0;
  let wiped = 0;
  const seed = Date.now() & 0x7fffffff;
  t.diagnostic(`seed ${seed}`);
  fc.assert(
    fc.property(actions, (list) => {
      const model = new Model();
      for (const action of list) model.run(action);
      bootstrapped += model.founded;
      wiped += model.wipedWithData;
    }),
    { seed, numRuns: 4_000 },
  );
  assert.ok(bootstrapped > 500 && wiped > 50, `${bootstrapped} founded and ${wiped} wiped: the test looks at too few`);
});

test("all three nodes bootstrap in any query order if nothing fails", () => {
  fc.assert(
    fc.property(fc.shuffledSubarray([0, 1, 2], { minLength: 3 }), (order) => {
      const model = new Model();
      for (let round = 0; round < 3; round += 1) {
        for (const node of order) {
          model.run({ kind: "round", node, peer: 0 });
        }
      }
      assert.ok(model.nodes.every(({ running }) => running));
    }),
  );
});
