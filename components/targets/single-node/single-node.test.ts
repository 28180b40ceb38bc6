import assert from "node:assert/strict";
import { homedir } from "node:os";
import { afterEach, beforeEach, describe, test } from "node:test";
import * as pulumi from "@pulumi/pulumi";
import { readNodeConfig } from "@quorumkit/schema";
import { recordResources, resolveOutput, type RegisteredResource } from "../../../test/engine/mocks.ts";
import { renderNodeUnit } from "../../provider/unit/inputs.ts";
import { nodeUnitInputs } from "../../resources/host/inputs/nodes.ts";
import type { SingleNodeArgs } from "./spec.ts";
import { SingleNode } from "./single-node.ts";

/** Pulumi's signature of a secret in serialized inputs. */
const secretSignature = "4dabf18193072939515e22adb298388d";
const token = "t".repeat(40);

let resources: RegisteredResource[];

/** A resource whose outputs are unknown in a preview. */
class UnknownResource extends pulumi.CustomResource {
  declare readonly port: pulumi.Output<number>;

  constructor(name: string, opts: pulumi.CustomResourceOptions) {
    super("test:index:Later", name, { port: undefined }, opts);
  }
}

afterEach(() => pulumi.runtime.disconnect());

beforeEach(async () => {
  // Outside Pulumi, the state directory would be that of the user who runs the tests.
  delete process.env["XDG_STATE_HOME"];
  resources = await recordResources();
});

const args: SingleNodeArgs = { name: "orders", system: "coordinator" };

/** Waits until all children are registered. */
async function registered(node: SingleNode): Promise<[string, string][]> {
  const children = Object.values(node.nodes) as pulumi.Resource[];
  await Promise.all([node, ...children].map((resource) => resolveOutput(resource.urn)));
  return resources.map(({ type, name }) => [type, name]);
}

function find(type: string): Record<string, unknown> {
  const found = resources.filter((resource) => resource.type === type);
  assert.equal(found.length, 1, type);
  return found[0]?.inputs ?? {};
}

function isSecret(value: unknown): boolean {
  return typeof value === "object" && value !== null && secretSignature in value;
}

describe("a process", () => {
  test("is one child, in addition to the placement and the credentials", async () => {
    const node = new SingleNode("orders", args);
    assert.deepEqual((await registered(node)).toSorted(), [
      ["quorumkit:cloud:FixedOptions", "orders-fixed"],
      ["quorumkit:cluster:ClusterIdentity", "orders-identity"],
      ["quorumkit:cluster:IdentityConfirmation", "orders-identity-confirmation"],
      ["quorumkit:host:ClusterPlace", "orders-place"],
      ["quorumkit:host:NodeProcess", "orders-process"],
      ["quorumkit:security:ClusterCertificates", "orders-certificates"],
      ["quorumkit:security:RandomToken", "orders-admin-token"],
      ["quorumkit:security:RandomToken", "orders-backup-password"],
      ["quorumkit:single-node:SingleNode", "orders"],
    ]);
    assert.deepEqual(Object.keys(node.nodes), [
      "place",
      "adminToken",
      "backupPassword",
      "certificates",
      "process",
      "identity",
      "identityConfirmation",
    ]);
    const { config, files, ...inputs } = find("quorumkit:host:NodeProcess");
    assert.deepEqual((files as { value: unknown }).value, { "admin-token": "the-token" });
    assert.deepEqual(inputs, {
      configFile: `${homedir()}/.local/state/quorumkit/project/stack/orders/node.yaml`,
      startTimeout: "60s",
      stopTimeout: "30s",
      keepData: true,
    });
    assert.deepEqual((config as { node: unknown }).node, { id: "orders-1", role: "member", labels: {} });
    const { data_dir } = (config as { storage: { data_dir: string } }).storage;
    assert.equal(data_dir, `${homedir()}/.local/state/quorumkit/project/stack/orders/data`);
  });

  test("is a child of the component, which records its args", async () => {
    const node = new SingleNode("orders", { ...args, runtime: "/srv/runtime" });
    await registered(node);
    assert.equal(
      await resolveOutput((node.nodes.process as pulumi.Resource).urn),
      "urn:pulumi:stack::project::quorumkit:single-node:SingleNode$quorumkit:host:NodeProcess::orders-process",
    );
    assert.deepEqual(find("quorumkit:single-node:SingleNode"), { ...args, runtime: "/srv/runtime" });
  });

  test("has outputs for clients", async () => {
    const node = new SingleNode("orders", { ...args, api: { port: 8090 } });
    assert.equal(await resolveOutput(node.address), "http://127.0.0.1:8090");
    assert.equal(await resolveOutput(node.metricsAddress), "http://127.0.0.1:9090/metrics");
    assert.equal(await resolveOutput(node.statusPage), "http://127.0.0.1:8090/");
    assert.equal(await resolveOutput(node.tryIt), "curl -sS http://127.0.0.1:8090/api/health");
    assert.equal(await resolveOutput(node.nodeId), "orders-1");
    assert.match(await resolveOutput(node.configChecksum), /^[0-9a-f]{64}$/);
  });

  test("manages a model server if the spec places one beside it", async () => {
    await registered(new SingleNode("orders", { ...args, system: "ollamamax", modelServers: { placement: "beside" } }));
    const { config } = find("quorumkit:host:NodeProcess") as { config: Record<string, Record<string, unknown>> };
    assert.equal((config["inference"]?.["model_server"] as Record<string, unknown>)["managed"], true);
  });

  test("has no status page or metrics if they are disabled", async () => {
    const node = new SingleNode("orders", { ...args, api: { statusPage: false }, monitoring: { enabled: false } });
    assert.equal(await resolveOutput(node.statusPage), undefined);
    assert.equal(await resolveOutput(node.metricsAddress), undefined);
  });

  test("keeps a data directory that the user chose", async () => {
    const node = new SingleNode("orders", { ...args, storage: { dataDir: "/srv/orders" } });
    assert.equal(await resolveOutput(node.dataDirectory), "/srv/orders");
  });
});

describe("secrets", () => {
  const getProcessInputs = async (node: SingleNode) => {
    await registered(node);
    return find("quorumkit:host:NodeProcess");
  };

  test("are passed separately from the plain config", async () => {
    const { config, secretConfig } = await getProcessInputs(
      new SingleNode("orders", { ...args, security: { adminToken: token } }),
    );
    assert.ok(!isSecret(config));
    assert.ok(isSecret(secretConfig));
    assert.ok(!JSON.stringify(config).includes(token));
    assert.ok(JSON.stringify(secretConfig).includes(token));
  });

  test("can be Outputs without hiding the rest", async () => {
    const node = new SingleNode("orders", { ...args, security: { adminToken: pulumi.secret(token) } });
    const { config, secretConfig } = await getProcessInputs(node);
    assert.ok(!isSecret(config));
    assert.ok(isSecret(secretConfig));
    assert.ok(!JSON.stringify(config).includes(token));
    assert.equal(await pulumi.isSecret(node.address), false);
  });

  test("hide the entire config if they cannot be tracked in an ordinary option", async () => {
    const node = new SingleNode("orders", { ...args, monitoring: { logLevel: pulumi.secret("debug" as const) } });
    const { config } = await getProcessInputs(node);
    assert.ok(isSecret(config));
    assert.equal(await pulumi.isSecret(node.address), true);
  });

  test("are omitted if there are none", async () => {
    assert.ok(!("secretConfig" in (await getProcessInputs(new SingleNode("orders", args)))));
  });
});

describe("problems", () => {
  test("are reported together, in one InputPropertiesError without a stack", () => {
    const bad = { ...args, name: "Bad Name", members: 3, api: { port: 0 }, monitoring: { logLevle: "debug" } };
    assert.throws(
      () => new SingleNode("orders", bad as unknown as SingleNodeArgs),
      (error) => {
        assert.ok(pulumi.InputPropertiesError.isInstance(error));
        assert.deepEqual(error.errors.map(({ propertyPath }) => propertyPath).toSorted(), [
          "api.port",
          "monitoring.logLevle",
          "name",
        ]);
        assert.match(
          error.message,
          /^pulumi\.InputPropertiesError: orders \(quorumkit:single-node:SingleNode\) has 3 problems:\n {2}name: /,
        );
        assert.equal(error.stack, "");
        return true;
      },
    );
    assert.deepEqual(
      resources.filter(({ type }) => type.startsWith("quorumkit:host")),
      [],
    );
  });

  test("rejects more than one node", () => {
    assert.throws(
      () => new SingleNode("orders", { ...args, members: 3, gateways: 1 }),
      /members must be 1 if target\.kind is single-node, got 3\n.*gateways must be 0/,
    );
  });

  test("rejects a remote Docker host, which cannot mount the config directory", () => {
    const singleNode = { runOn: "container" as const, container: { dockerHost: "tcp://10.0.0.1:2375" } };
    assert.throws(
      () => new SingleNode("orders", { ...args, target: { singleNode } }),
      /docker_host must be a unix:\/\/ endpoint/,
    );
  });

  test("a model server beside a container", () => {
    const target = { singleNode: { runOn: "container" as const } };
    const modelServers = { placement: "beside" as const };
    assert.throws(
      () => new SingleNode("orders", { ...args, system: "ollamamax", modelServers, target }),
      /modelServers\.placement: model_servers\.placement must be external, .*run_on: process/,
    );
  });

  test("overrides of unknown children", () => {
    assert.throws(
      () => new SingleNode("orders", { ...args, overrides: { proces: {} } as SingleNodeArgs["overrides"] & object }),
      /overrides\.proces: unknown child resource proces; did you mean process\?/,
    );
  });
});

test("unknown values in a preview keep the children and defer validation", async () => {
  resources = await recordResources(true);
  const { port } = new UnknownResource("later", {});
  const node = new SingleNode("orders", { ...args, api: { port } });
  assert.deepEqual((await registered(node)).toSorted(), [
    ["quorumkit:cloud:FixedOptions", "orders-fixed"],
    ["quorumkit:cluster:ClusterIdentity", "orders-identity"],
    ["quorumkit:cluster:IdentityConfirmation", "orders-identity-confirmation"],
    ["quorumkit:host:ClusterPlace", "orders-place"],
    ["quorumkit:host:NodeProcess", "orders-process"],
    ["quorumkit:security:ClusterCertificates", "orders-certificates"],
    ["quorumkit:security:RandomToken", "orders-admin-token"],
    ["quorumkit:security:RandomToken", "orders-backup-password"],
    ["quorumkit:single-node:SingleNode", "orders"],
    ["test:index:Later", "later"],
  ]);
});

describe("a container", () => {
  const container: SingleNodeArgs = { ...args, target: { singleNode: { runOn: "container" } } };

  test("has fifteen children and a provider", async () => {
    const node = new SingleNode("orders", container);
    assert.deepEqual((await registered(node)).toSorted(), [
      ["docker:index/container:Container", "orders-container"],
      ["docker:index/network:Network", "orders-network"],
      ["docker:index/remoteImage:RemoteImage", "orders-image"],
      ["docker:index/volume:Volume", "orders-backups"],
      ["docker:index/volume:Volume", "orders-volume"],
      ["pulumi:providers:docker", "orders-docker"],
      ["quorumkit:cloud:FixedOptions", "orders-fixed"],
      ["quorumkit:cluster:ClusterIdentity", "orders-identity"],
      ["quorumkit:cluster:IdentityConfirmation", "orders-identity-confirmation"],
      ["quorumkit:docker:DockerHost", "orders-host"],
      ["quorumkit:host:ClusterPlace", "orders-place"],
      ["quorumkit:host:NodeConfigFile", "orders-config"],
      ["quorumkit:host:NodeReady", "orders-ready"],
      ["quorumkit:security:ClusterCertificates", "orders-certificates"],
      ["quorumkit:security:RandomToken", "orders-admin-token"],
      ["quorumkit:security:RandomToken", "orders-backup-password"],
      ["quorumkit:single-node:SingleNode", "orders"],
    ]);
    for (const child of Object.values(node.nodes) as pulumi.Resource[]) {
      assert.match(await resolveOutput(child.urn), /::quorumkit:single-node:SingleNode\$/);
    }
  });

  test("is hardened", async () => {
    await registered(new SingleNode("orders", container));
    const inputs = find("docker:index/container:Container");
    assert.equal(inputs["user"], "10001:10001");
    assert.equal(inputs["readOnly"], true);
    assert.deepEqual(inputs["securityOpts"], ["no-new-privileges:true"]);
    assert.deepEqual(inputs["capabilities"], { drops: ["ALL"] });
    assert.equal(inputs["restart"], "unless-stopped");
    assert.equal(inputs["name"], "stack-orders-1");
    assert.equal(inputs["image"], "sha256:1");
    assert.deepEqual(inputs["command"], ["start", "--config", "/etc/quorumkit/node.yaml"]);
    assert.deepEqual(inputs["ports"], [
      { internal: 8080, external: 8080, ip: "127.0.0.1", protocol: "tcp" },
      { internal: 9090, external: 9090, ip: "127.0.0.1", protocol: "tcp" },
    ]);
    assert.deepEqual(inputs["mounts"], [
      {
        type: "bind",
        source: `${homedir()}/.local/state/quorumkit/project/stack/orders/config`,
        target: "/etc/quorumkit",
        readOnly: true,
      },
      { type: "volume", source: "stack-orders-1-data", target: "/var/lib/quorumkit" },
      { type: "volume", source: "stack-orders-1-backups", target: "/var/lib/quorumkit-backups" },
    ]);
    assert.equal(inputs["memory"], 8192);
    assert.equal((inputs["healthcheck"] as { tests: string[] }).tests[0], "CMD");
  });

  test("has the image, address, timeouts and limits of the spec", async () => {
    const singleNode = {
      runOn: "container" as const,
      startTimeout: "41s",
      stopTimeout: "42s",
      container: { image: "acme/node:1", publishAddress: "127.0.0.2" },
    };
    await registered(
      new SingleNode("orders", { ...args, target: { singleNode }, resources: { limits: { memory: "3Gi" } } }),
    );
    assert.equal(find("docker:index/remoteImage:RemoteImage")["name"], "acme/node:1");
    assert.equal(find("quorumkit:host:NodeReady")["startTimeout"], "41s");
    assert.partialDeepStrictEqual(find("docker:index/container:Container"), {
      stopTimeout: 42,
      memory: 3_072,
      ports: [{ internal: 8080, ip: "127.0.0.2" }],
    });
  });

  test("has copies of the files that its config refers to", async () => {
    const tls = { enabled: true, certFile: "/srv/live/cert.pem", keyFile: "/srv/live/key.pem" };
    await registered(new SingleNode("orders", { ...container, api: { tls } }));
    const copies = find("quorumkit:host:NodeConfigFile")["copies"] as Record<string, string>;
    assert.deepEqual(Object.values(copies).sort(), ["/srv/live/cert.pem", "/srv/live/key.pem"]);
    const mounts = find("docker:index/container:Container")["mounts"] as { source: string; target: string }[];
    const directory = `${homedir()}/.local/state/quorumkit/project/stack/orders/config.copies`;
    assert.deepEqual(
      Object.fromEntries(
        mounts.filter(({ target }) => target.startsWith("/srv/")).map((each) => [each.source, each.target]),
      ),
      Object.fromEntries(Object.entries(copies).map(([name, path]) => [`${directory}/${name}`, path])),
    );
  });

  test("listens on all interfaces inside, and is published on loopback", async () => {
    const node = new SingleNode("orders", container);
    await registered(node);
    const { config } = find("quorumkit:host:NodeConfigFile") as { config: { api: { host: string } } };
    assert.equal(config.api.host, "0.0.0.0");
    assert.equal(await resolveOutput(node.address), "http://127.0.0.1:8080");
  });

  test("is replaced only if a restart is required", async () => {
    const getLabels = async (changes: Partial<SingleNodeArgs>) => {
      resources = await recordResources();
      await registered(new SingleNode("orders", { ...container, ...changes }));
      return find("docker:index/container:Container")["labels"];
    };
    const before = await getLabels({});
    assert.deepEqual(await getLabels({ monitoring: { logLevel: "debug" } }), before);
    assert.notDeepEqual(await getLabels({ api: { port: 8090 } }), before);
  });

  test("can be changed by overrides", async () => {
    const overrides: SingleNodeArgs["overrides"] & object = {
      container: { merge: { cpuSet: "0" }, patch: [{ op: "replace", path: "/restart", value: "no" }] },
    };
    await registered(new SingleNode("orders", { ...container, overrides }));
    const inputs = find("docker:index/container:Container");
    assert.equal(inputs["cpuSet"], "0");
    assert.equal(inputs["restart"], "no");
  });
});

describe("a systemd unit", () => {
  test("is one child, in addition to the credentials", async () => {
    const systemd = { host: "10.1.2.3", sshUser: "admin", memoryMax: "512M" };
    const node = new SingleNode("orders", {
      ...args,
      api: { host: "0.0.0.0" },
      target: { singleNode: { runOn: "systemd", systemd } },
    });
    assert.deepEqual(await registered(node), [
      ["quorumkit:single-node:SingleNode", "orders"],
      ["quorumkit:security:RandomToken", "orders-admin-token"],
      ["quorumkit:security:RandomToken", "orders-backup-password"],
      ["quorumkit:cloud:FixedOptions", "orders-fixed"],
      ["quorumkit:security:ClusterCertificates", "orders-certificates"],
      ["quorumkit:cluster:ClusterIdentity", "orders-identity"],
      ["quorumkit:host:NodeUnit", "orders-unit"],
      ["quorumkit:cluster:IdentityConfirmation", "orders-identity-confirmation"],
    ]);
    const { config, files, ...inputs } = find("quorumkit:host:NodeUnit");
    assert.deepEqual((files as { value: unknown }).value, {
      "admin-token": "the-token",
      "ca.crt": "the-authority",
      "node.crt": "certificate of orders-1",
      "node.key": "key of orders-1",
    });
    assert.equal((config as { api: { host: string } }).api.host, "0.0.0.0");
    assert.deepEqual(inputs, {
      host: "10.1.2.3",
      sshUser: "admin",
      serviceUser: "quorumkit",
      installDirectory: "/opt/quorumkit",
      restartDelay: "5s",
      memoryMax: "512M",
      startTimeout: "60s",
      stopTimeout: "30s",
      keepData: true,
    });
    assert.equal(await resolveOutput(node.address), "https://10.1.2.3:8443");
    assert.equal(await resolveOutput(node.dataDirectory), "/var/lib/coordinator");
  });

  test("gets the options of the spec, and renders them in the unit file", async () => {
    const systemd = {
      host: "10.1.2.3",
      sshPort: 2222,
      serviceUser: "orders",
      installDirectory: "/srv/kit",
      nodeBinary: "/usr/local/bin/node",
      restartDelay: "7s",
      memoryMax: "3G",
    };
    const singleNode = { startTimeout: "41s", stopTimeout: "42s", keepData: false };
    await registered(
      new SingleNode("orders", { ...args, target: { singleNode: { ...singleNode, runOn: "systemd", systemd } } }),
    );
    const given = find("quorumkit:host:NodeUnit");
    assert.partialDeepStrictEqual(given, { ...systemd, ...singleNode });
    const inputs = nodeUnitInputs.parse({ ...given, files: {} });
    const config = readNodeConfig(given["config"]).value ?? assert.fail();
    const { unit } = await renderNodeUnit(inputs, config, { checksum: "abc", entry: "main.js" });
    assert.match(unit, /^ExecStart=\/usr\/local\/bin\/node \/srv\/kit\/runtime-abc\/main\.js /m);
    for (const line of ["User=orders", "RestartSec=7s", "TimeoutStopSec=42s", "MemoryMax=3G"]) {
      assert.ok(unit.split("\n").includes(line), `${line} is not in ${unit}`);
    }
  });
});

for (const [runOn, resource, beside] of [
  ["process", "quorumkit:host:NodeProcess", `${homedir()}/.local/state/quorumkit/project/stack/orders`],
  ["container", "quorumkit:host:NodeConfigFile", "/etc/quorumkit"],
  ["systemd", "quorumkit:host:NodeUnit", "/etc/quorumkit/orders-1"],
] as const) {
  test(`backups of a ${runOn} are encrypted with a generated password, in a file next to the config`, async () => {
    const systemd = { host: "10.1.2.3" };
    const target = { singleNode: { runOn, systemd } };
    const node = new SingleNode("orders", { ...args, backup: { enabled: true }, target });
    await registered(node);
    const { config, files } = find(resource) as { config: Record<string, Record<string, unknown>>; files: unknown };
    assert.ok(isSecret(files));
    assert.equal(typeof (files as { value: Record<string, unknown> }).value["backup-password"], "string");
    const { password_file } = config["backup"]?.["storage"] as Record<string, unknown>;
    assert.equal(password_file, `${beside}/backup-password`);
    assert.equal(
      await resolveOutput(node.backupPassword),
      (files as { value: Record<string, unknown> }).value["backup-password"],
    );
  });
}
