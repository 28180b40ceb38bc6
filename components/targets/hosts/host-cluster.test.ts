import assert from "node:assert/strict";
import { afterEach, test } from "node:test";
import * as pulumi from "@pulumi/pulumi";
import { captureRegistrations, mockOutputs, recordResources, resolveOutput } from "../../../test/engine/mocks.ts";
import { NodeUnit } from "../../resources/host/nodes.ts";
import { HostPreflight } from "../../resources/host/units.ts";
import { HostCluster } from "./host-cluster.ts";

afterEach(() => pulumi.runtime.disconnect());

const base = { name: "orders", system: "coordinator" } as const;

test("an address may be an Output, and the units get the target's options", async () => {
  const resources = await recordResources();
  const options = {
    sshUser: "deploy",
    sshPort: 2222,
    identityFile: "/keys/id",
    knownHostsFile: "/keys/known",
    jumpHost: "bastion",
    serviceUser: "orders",
    installDirectory: "/srv/kit",
    nodeBinary: "/usr/bin/node",
    restartDelay: "7s",
    memoryMax: "3G",
    startTimeout: "41s",
    stopTimeout: "42s",
    keepData: false,
  };
  const list = [
    { name: "a", address: pulumi.output("10.0.0.1"), roles: ["member" as const, "load-balancer" as const] },
  ];
  const cluster = new HostCluster("orders", { ...base, target: { hosts: { ...options, list } } });
  assert.equal(await resolveOutput(cluster.address), "https://10.0.0.1");
  const find = (name: string) => resources.find((resource) => resource.name === name)?.inputs;
  assert.partialDeepStrictEqual(find("orders-unit-a"), { ...options, host: "10.0.0.1" });
  const balancer = { host: "10.0.0.1", jumpHost: "bastion", serviceUser: "quorumkit-load-balancer" };
  assert.partialDeepStrictEqual(find("orders-load-balancer-a"), balancer);
});

test("names and roles must be plain values", async () => {
  await recordResources();
  const list = [{ name: pulumi.output("a") as unknown as string, address: "10.0.0.1" }];
  assert.throws(
    () => new HostCluster("orders", { ...base, target: { hosts: { list } } }),
    /target\.hosts\.list\W0\W+name/,
  );
});

/** Returns the dependencies of each unit, by host. A unit among them appears as its host. */
async function getUnitDependencies(getPreflightState: () => Record<string, unknown>, isPreview = false) {
  const list = ["a", "b", "c", "edge"].map((name, index) => ({
    name,
    address: `10.0.0.${index + 1}`,
    roles: [name === "edge" ? ("gateway" as const) : ("member" as const)],
  }));
  const registrations = await captureRegistrations(
    () => new HostCluster("orders", { ...base, target: { hosts: { list } } }),
    isPreview,
    (type, ...rest) => (type === HostPreflight.__pulumiType ? getPreflightState() : mockOutputs(type, ...rest)),
  );
  const shorten = (urn: string): string => urn.split("-").at(-1) ?? "";
  const entries = registrations
    .filter((request) => request.getType() === NodeUnit.__pulumiType)
    .map((request) => [shorten(request.getName()), request.getDependenciesList().map(shorten).sort()] as const);
  return Object.fromEntries(entries);
}

test("members start together only if the preflight has found their hosts empty during this run", async () => {
  const getOrder = async (getEmptyAt: () => number | undefined) => {
    const dependencies = await getUnitDependencies(() => ({ emptyAt: getEmptyAt() }));
    const units = Object.entries(dependencies).map(
      ([host, names]) => [host, names.filter((name) => name in dependencies)] as const,
    );
    return Object.fromEntries(units);
  };
  const inTurn = { a: [], b: ["a"], c: ["b"], edge: ["a", "b", "c"] };
  assert.deepEqual(await getOrder(Date.now), { ...inTurn, b: [], c: [] });
  const earlierRun = Date.now() - 1;
  const runWithFastClock = Date.now() + 3_600_000;
  for (const emptyAt of [undefined, 0, earlierRun, runWithFastClock])
    assert.deepEqual(await getOrder(() => emptyAt), inTurn);
});

test("a preview has the dependencies of its update, as a saved plan requires", async () => {
  const firstPreview = await getUnitDependencies(() => ({ id: "" }), true);
  assert.deepEqual(firstPreview, await getUnitDependencies(() => ({ emptyAt: Date.now() })));
  const laterPreview = await getUnitDependencies(() => ({}), true);
  assert.deepEqual(laterPreview, await getUnitDependencies(() => ({})));
});
