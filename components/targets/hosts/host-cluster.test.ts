import assert from "node:assert/strict";
import { afterEach, test } from "node:test";
import * as pulumi from "@pulumi/pulumi";
import { recordResources, resolveOutput } from "../../../test/engine/mocks.ts";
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
