import assert from "node:assert/strict";
import { test } from "node:test";
import { checkReplacement, planQuorumRecovery, recommend } from "./decisions.ts";
import type { MemberData, MemberStatus } from "./members.ts";

const empty = (id: string): MemberData => ({ id, state: "empty" });
const corrupted = (id: string): MemberData => ({ id, state: "corrupted", detail: "bad checksum" });
const recovered = (id: string): MemberData => ({ id, state: "recovered" });
const intact = (id: string, term = 2, index = 10, cluster = "old"): MemberData => ({
  id,
  state: "intact",
  term,
  index,
  cluster_id: cluster,
});

const down = (id: string): MemberStatus => ({ id, state: "down", reasons: [] });
const ready = (id: string, clusterId = "old", voters = ["a", "b", "c"]): MemberStatus => ({
  id,
  state: "ready",
  reasons: [],
  view: { clusterId, leader: voters[0], voters },
});

test("the survivor has the highest term, then the highest index", () => {
  const lost = [empty("c"), empty("d"), corrupted("e")];
  assert.equal(planQuorumRecovery([intact("a", 2, 99), intact("b", 3, 50), ...lost], {}).survivor, "b");
  assert.equal(planQuorumRecovery([intact("a", 3, 49), intact("b", 3, 50), ...lost], {}).survivor, "b");
});

test("a named survivor is kept, and the plan lists the members with newer data", () => {
  const members = [intact("a", 3, 49), intact("b", 3, 50), empty("c"), empty("d"), empty("e")];
  assert.deepEqual(planQuorumRecovery(members, { member: "a" }), { survivor: "a", forceSingle: true, newer: ["b"] });
  assert.throws(() => planQuorumRecovery(members, { member: "c", force: true }), /c has no usable data.*b, a/);
});

test("a majority with intact data needs --force", () => {
  const members = [intact("a"), intact("b"), empty("c")];
  assert.throws(() => planQuorumRecovery(members, {}), /recover restart/);
  assert.throws(() => planQuorumRecovery(members, { member: "a" }), /recover restart/);
  assert.equal(planQuorumRecovery(members, { force: true }).survivor, "a");
});

test("a survivor with a part of the data needs --accept-partial-data", () => {
  const members = [{ ...intact("a"), partial: true }, empty("b"), empty("c")];
  assert.throws(() => planQuorumRecovery(members, { force: true }), /only a part of the data.*Restore a backup/);
  assert.match(recommend(["a", "b", "c"].map(down), members), /Restore a backup/);
  assert.equal(planQuorumRecovery(members, { acceptPartialData: true }).partial, true);
});

test("without usable data the plan refers to the backups", () => {
  assert.throws(
    () => planQuorumRecovery([empty("a"), corrupted("b"), empty("c")], { force: true }),
    /Restore a backup/,
  );
});

test("a rerun keeps the member that was already recovered, although the old logs are longer", () => {
  const plan = planQuorumRecovery([intact("a", 9, 999), intact("b", 9, 999), recovered("c")], {});
  assert.deepEqual(plan, { survivor: "c", forceSingle: false, newer: [] });
});

test("data of different clusters needs --member", () => {
  const members = [intact("a", 9, 999), intact("b", 2, 5, "new"), empty("c")];
  assert.throws(() => planQuorumRecovery(members, { force: true }), /--member/);
  assert.throws(() => planQuorumRecovery([recovered("a"), recovered("b"), empty("c")], {}), /--member/);
  assert.deepEqual(planQuorumRecovery(members, { member: "b" }), { survivor: "b", forceSingle: true, newer: [] });
});

test("a replacement needs all other members ready, and a quorum among them", () => {
  const replacing =
    (members: MemberStatus[], ...ids: string[]) =>
    () => {
      checkReplacement(members, ids);
    };
  const healthy = [ready("a"), ready("b"), ready("c")];
  assert.doesNotThrow(replacing([ready("a"), ready("b"), down("c")], "c"));
  assert.throws(replacing([ready("a"), ready("b"), down("c")], "a"), /these are not: c/);
  assert.throws(replacing([down("a"), down("b"), down("c")], "a"), /no quorum/);
  assert.throws(replacing(healthy, "a", "b"), /1 of 3 members would be ready, but a quorum needs 2/);
  assert.throws(replacing(healthy, "a", "b", "c"), /At least one member/);
  assert.doesNotThrow(replacing([ready("a", "new", ["a"]), down("b"), down("c")], "b", "c"));

  const split = [ready("a"), ready("b"), ready("c", "new", ["c"])];
  assert.doesNotThrow(replacing(split, "c"));
  assert.throws(replacing(split, "a"), /different clusters/);
  assert.throws(replacing(split, "a", "b"), /not the smaller side/);
});

test("the diagnosis recommends the matching command", () => {
  const allDown = [down("a"), down("b"), down("c")];
  const oneDown = [ready("a"), ready("b"), down("c")];
  const data = [intact("a"), intact("b")];
  assert.match(recommend(allDown, [empty("a"), empty("b"), intact("c")]), /recover quorum` .* from c/);
  assert.match(recommend(allDown, [...data, empty("c")]), /recover restart/);
  assert.match(recommend(oneDown, [...data, corrupted("c")]), /replace --member c`/);
  assert.match(recommend(oneDown, [...data, intact("c", 1, 1, "other")]), /replace --member c`/);
  assert.match(recommend(oneDown, [...data, intact("c")]), /Check the logs/);
  assert.match(recommend([ready("a", "new", ["a"]), ready("b"), ready("c")], data), /Split brain.*--member a`/);
});

test("the diagnosis recommends one replacement for all empty members, unless it would be rejected", () => {
  const five = ["a", "b", "c", "d", "e"];
  const members = [...five.slice(0, 3).map((id) => ready(id, "old", five)), down("d"), down("e")];
  const data = [intact("a"), intact("b"), intact("c"), empty("d")];
  assert.match(recommend(members, [...data, empty("e")]), /Run `quorumkit recover replace --member d e`\.$/);
  assert.match(recommend(members, [...data, intact("e")]), /--member d` cannot run yet.*these are not: e/);
});
