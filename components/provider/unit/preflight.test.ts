import assert from "node:assert/strict";
import { test } from "node:test";
import { type HostFacts, parseHostFacts, type readHostFacts } from "./host-facts.ts";
import type { findBlockedPorts } from "./peer-ports.ts";
import { hostPreflight } from "./preflight.ts";
import { NoResponseError } from "./ssh-errors.ts";

const context = { urn: "urn:preflight", log: () => Promise.resolve(), signal: new AbortController().signal };

/** Hosts are written as `name@address`. */
function toInputs(hosts: string, more: object = {}) {
  const toHost = (text: string) => {
    const [name = "", host] = text.split("@");
    const ports = [{ port: 8382, udp: true, option: "vectors.weaviate.port" }];
    const member = { id: name, dataDirectory: "/data" };
    return { name, host, member, units: [name], ports, dataDirectories: ["/data"], requires: [] };
  };
  return { cluster: "orders", hosts: hosts.split(" ").map(toHost), restores: false, ...more };
}

const running = { hasData: true, hasMember: true, runsMember: true };

/** By address, or by `name@address`. A host that is not among them is empty. */
type HostStates = Record<string, (Partial<HostFacts> & { isBlocked?: true }) | "dead" | "denied">;

function createPreflight(states: HostStates) {
  const readFacts: typeof readHostFacts = ({ name, host }, paths) => {
    const state = states[`${name}@${host}`] ?? states[host];
    if (state === "dead") return Promise.reject(new NoResponseError("No route to host"));
    if (state === "denied") return Promise.reject(new Error("sudo: a password is required"));
    const freeBytes = Object.fromEntries(paths.map((path) => [path, 2 ** 40]));
    const empty = {
      architecture: "aarch64",
      machineId: `id-${host}`,
      instance: host,
      glibc: "2.28",
      missing: [],
      needsUpload: true,
      busyPorts: [],
      hasData: false,
      hasMember: false,
      runsMember: false,
    };
    return Promise.resolve({ ...empty, freeBytes, clockOffset: 0, ...state });
  };
  const findBlocked: typeof findBlockedPorts = (_cluster, routes) => {
    const blocked = routes.filter(({ to }) => Object.hasOwn(Object(states[to.host]) as object, "isBlocked"));
    return Promise.resolve(blocked.map((route) => ({ ...route, port: 2380, cause: "Connection timed out" })));
  };
  return hostPreflight(new Map(), readFacts, () => Promise.resolve([]), findBlocked);
}

async function check(before: string, after: string, states: HostStates, more?: object) {
  const failures = await createPreflight(states).check?.(context, toInputs(before), toInputs(after, more));
  return (failures ?? []).map(({ reason }) => reason).join("\n");
}

/** Returns the problems and the warnings, each with its severity. An empty `before` is a new stack. */
async function report(before: string, after: string, states: HostStates): Promise<string> {
  const lines: string[] = [];
  const log = (severity: string, message: string) => Promise.resolve(void lines.push(`${severity}: ${message}`));
  const olds = before === "" ? undefined : toInputs(before);
  const failures = await createPreflight(states).check?.({ ...context, log }, olds, toInputs(after));
  return [...lines, ...(failures ?? []).map(({ reason }) => `error: ${reason}`)].join("\n");
}

const three = "a@1 b@2 c@3";

test("reports every problem with its host", async () => {
  const states: HostStates = {
    1: "dead",
    2: { busyPorts: ["udp/8382"], clockOffset: -3_000 },
    3: { missing: ["tar"], freeBytes: {} },
  };
  const reasons = await check(three, three, states);
  for (const expected of [
    /^host a \(1\): No route/m,
    /^host b \(2\): port 8382/m,
    /^host b \(2\): its clock is 3.0 s behind/m,
  ])
    assert.match(reasons, expected);
  assert.match(reasons, /^host c \(3\): tar is missing[^]*^host c \(3\): the disk of \/data/m);
});

test("suggests replacing only a host that does not respond", async () => {
  assert.match(await report("", three, { 1: "dead" }), /If the host is lost, replace it/);
  assert.equal(await report("", three, { 1: "denied" }), "error: host a (1): sudo: a password is required");
});

test("rejects one machine under two addresses and an old glibc, but only warns if they are deployed", async () => {
  const alias = { 3: { instance: "1" } };
  assert.match(await report("", three, alias), /^error: host a \(1\), host c \(3\) are the same machine/);
  assert.match(await report(three, three, alias), /^warning: .*same machine.*$/);
  assert.equal(await report("", three, { 3: { machineId: "id-1" } }), "", "clones are different machines");
  const old = { 1: { glibc: "2.9" }, 2: { glibc: undefined }, 3: { glibc: "2.100" } };
  assert.match(
    await report("", three, old),
    /^error: host a .* glibc 2.9, but needs glibc 2.28.*\nerror: host b .* no glibc.*$/,
  );
  assert.doesNotMatch(await report(three, three, old), /error/);
});

test("a renamed host gets one error, unless a different process has the port", async () => {
  const busy = { ...running, busyPorts: ["tcp/8382"] };
  const rename = (states: HostStates) => report(three, "a@1 b@2 d@3", { 1: running, 2: running, ...states });
  assert.match(await rename({ 3: running, "d@3": busy }), /^error: host d \(3\): .*under the name c.*$/);
  assert.match(await rename({ 3: busy }), /^error: host d \(3\): port 8382 is already in use.*$/);
});

test("names `recover quorum` if most members are lost, and lets the update install them", async () => {
  assert.match(
    await report(three, three, { 1: running }),
    /^warning: 2 of 3 .*host b \(2\), host c.*recover quorum.*$/,
  );
  assert.match(await report(three, "a@1 b@2 d@4", { 1: running, 3: "dead" }), /^warning: 2 of 3/);
  assert.doesNotMatch(await report(three, three, { 1: running, 2: running }), /recover quorum/);
  assert.equal(await report("a@1", three, { 1: running }), "");
});

test("a blocked peer port rejects a new cluster or member, but neither a repair nor another update", async () => {
  const blocked = { isBlocked: true } as const;
  assert.match(
    await report("", three, { 3: blocked }),
    /^error: host c \(3\): TCP port 2380 .* from host a \(1\), host b/,
  );
  const replace = (old: HostStates[string]) =>
    report(three, "a@1 b@2 d@4", { 1: running, 2: running, 3: old, 4: blocked });
  assert.match(await replace(running), /^error: host d \(4\): TCP port 2380/);
  assert.match(await replace("dead"), /^warning: host d \(4\): TCP port 2380.*$/);
  assert.equal(await report(three, three, { 1: running, 2: running, 3: { ...running, ...blocked } }), "");
});

test("one dead member may move, and any number of members may be replaced under new names", async () => {
  assert.equal(await check(three, "a@1 b@2 c@4", { 1: running, 2: running, 3: "dead" }), "");
  assert.equal(await check(three, "a@1 d@4 e@5", { 1: running, 2: running, 3: "dead" }), "");
  assert.equal(await check(three, "a@4 b@5 c@6", {}), "", "the old hosts never had data");
});

test("rejects moves that would leave the data behind", async () => {
  assert.match(
    await check(three, "a@1 b@2 c@4", { 1: running, 2: running, 3: running }),
    /c \(3\) still runs its member/,
  );
  assert.match(await check(three, "a@1 b@4 c@5", { 1: running, 2: "dead", 3: "dead" }), /2 members would start empty/);
  const dead = { 1: "dead", 2: "dead", 3: "dead" } as const;
  assert.match(await check(three, "d@4 e@5 f@6", dead), /no member that stays has the cluster's data/);
  assert.equal(await check(three, "a@4 b@5 c@6", dead, { restores: true }), "");
  assert.match(await check(three, "d@4 e@5 f@6", { ...dead, 3: running }, { restores: true }), /no member that stays/);
  const leftovers = { hasData: true };
  assert.match(await check(three, "d@4 e@5 f@6", { 1: running, 4: leftovers }), /no member that stays/);
  assert.match(await check("a@1", "a@4", { 1: leftovers, 4: leftovers }), /so has a different machine/);
});

test("reports empty hosts only on its creation, and only if no member runs or has data", async (t) => {
  t.mock.timers.enable({ apis: ["Date"], now: 1_000 });
  const create = async (states: HostStates) => (await createPreflight(states).create(context, toInputs(three))).state;
  const state = await create({});
  assert.equal(state["emptyAt"], 1_000);
  for (const facts of [{ hasData: true }, { runsMember: true }])
    assert.equal((await create({ 3: facts }))["emptyAt"], 0);
  await assert.rejects(create({ 3: "dead" }), /No route to host/);
  const updated = await createPreflight({}).update(context, "orders", state, toInputs(three));
  assert.equal(updated["emptyAt"], 0);
});

test("records the machine IDs by host name, and keeps them if the hosts are not checked", async () => {
  const preflight = createPreflight({ 3: { machineId: "" } });
  const olds = toInputs(three, { machineIds: { a: "before" } });
  assert.deepEqual(await preflight.completeInputs?.(context, olds, toInputs(three)), { machineIds: { a: "before" } });
  await preflight.check?.(context, olds, toInputs(three));
  const news = toInputs(three, await preflight.completeInputs?.(context, olds, toInputs(three)));
  assert.deepEqual((await preflight.update(context, "orders", olds, news))["machineIds"], { a: "id-1", b: "id-2" });
});

test("a port of the cluster's own units is not busy", () => {
  const socket = (local: string, inode: number) => `0: ${local} 00000000:0000 0A 0:0 00:0 0 999 0 ${inode} 1`;
  const output = [
    "architecture x86_64",
    "disk my nas 100 40 60 40% /mnt/my data",
    `tcp ${socket("00000000:094C", 11)}`,
    `tcp ${socket("00000000000000000000000000000000:1F90", 12)}`,
    "own 11",
  ];
  const { busyPorts, freeBytes } = parseHostFacts(output.join("\n"), ["/data"]);
  assert.deepEqual([busyPorts, freeBytes], [["tcp/8080"], { "/data": 60 * 1_024 }]);
});

test("a member's machine may get a new address, but a copy of it may not run beside it", async () => {
  const stay = { 1: running, 2: running, 4: running };
  const moved = "a@1 b@2 c@4";
  assert.equal(await report(three, moved, { ...stay, 3: "dead" }), "");
  assert.equal(await report(three, moved, { ...stay, 3: { ...running, instance: "4" } }), "");
  assert.match(await report(three, moved, { ...stay, 3: running }), /^error: .* so has a different machine/);
  assert.equal(await report("a@1", "a@4", { 1: "dead", 4: running }), "");
  const otherMachine = createPreflight({ 1: "dead", 4: running });
  const failures = await otherMachine.check?.(context, toInputs("a@1", { machineIds: { a: "id-1" } }), toInputs("a@4"));
  assert.match(failures?.[0]?.reason ?? "", /^no member that stays has the cluster's data/);
});

test("members change their addresses one at a time, and to unused ones", async () => {
  const other = { hasData: true };
  const isMachine = (id: number) => ({ ...running, machineId: `id-${id}`, instance: String(id) });
  const swapped = { 1: running, "b@3": isMachine(2), "c@2": isMachine(3), "b@2": other, "c@3": other };
  assert.match(await report(three, "a@1 b@3 c@2", swapped), /^error: host b \(3\) has the former address of host c/);
  assert.equal(await report(three, "a@1 b@2 c@4", { 1: running, 2: running, 3: other, 4: isMachine(3) }), "");
  const both = { 1: running, 2: running, 3: running, 4: isMachine(2), 5: isMachine(3) };
  assert.match(await report(three, "a@1 b@4 c@5", both), /^error: host b \(2\), host c \(3\) still serve/);
});

test("warns about a member whose data directory has become empty", async () => {
  assert.match(await report(three, three, { 1: running, 2: running }), /^warning: host c \(3\) has no data in \/data/);
});

test("a host that is away is not contacted, and must have been deployed", async () => {
  const preflight = createPreflight({ 1: running, 2: running, 3: "dead" });
  const inputs = toInputs(three);
  const news = { ...inputs, hosts: inputs.hosts.map((host) => ({ ...host, away: host.name === "c" })) };
  const olds = toInputs(three, { machineIds: { c: "id-3" } });
  assert.deepEqual(await preflight.check?.(context, olds, news), []);
  assert.deepEqual(await preflight.completeInputs?.(context, olds, news), {
    machineIds: { a: "id-1", b: "id-2", c: "id-3" },
  });
  assert.match((await preflight.check?.(context, undefined, news))?.[0]?.reason ?? "", /^host c \(3\) cannot be away/);
});
