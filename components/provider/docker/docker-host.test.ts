import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { chmod, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { join } from "node:path";
import { beforeEach, describe, test, type TestContext } from "node:test";
import { promisify } from "node:util";
import { freePorts } from "../../../test/support/ports.ts";
import { temporaryFolder } from "../../../test/support/temporary.ts";
import type { Context, Properties } from "../core/handler.ts";
import { dockerHost } from "./docker-host.ts";
import { parseContainers, type Engine, type ExistingContainer } from "./engine.ts";
import { listeningSockets } from "./port-check.ts";

interface FakeEngine {
  trouble: string | undefined;
  /** The endpoint of the user's docker command. */
  endpoint: string;
  containers: ExistingContainer[];
  /** Subnets by network name. */
  networks: Record<string, string[]>;
  images: Set<string>;
  /** The images available in a registry. */
  registry: Set<string>;
}

let model: FakeEngine;
let lines: string[];
let calls: string[];

const engine: Engine = {
  checkConnection: () => Promise.resolve(model.trouble),
  getMinApiVersion: () => Promise.resolve("1.24"),
  containers: () => {
    calls.push("containers");
    return Promise.resolve(model.containers);
  },
  subnets: (_host, network) => Promise.resolve(model.networks[network]),
  imageId: (_host, image) => Promise.resolve(model.images.has(image) ? `sha256:${image}` : undefined),
  endpoint: () => Promise.resolve(model.endpoint),
  pull: (_host, image) => {
    calls.push(`pull ${image}`);
    if (!model.registry.has(image)) return Promise.resolve("manifest unknown");
    model.images.add(image);
    return Promise.resolve(undefined);
  },
};

const handler = dockerHost(engine, {});

const context: Context = {
  urn: "urn:pulumi:stack::project::quorumkit:compose:ComposeCluster$quorumkit:docker:DockerHost::orders-host",
  recorded: true,
  log: (severity, message) => {
    lines.push(`${severity}: ${message}`);
    return Promise.resolve();
  },
  signal: new AbortController().signal,
};

const stackLabels = { "quorumkit.stack": "project/stack" };

function inputs(more: Properties = {}): Properties {
  return {
    dockerHost: "unix:///run/docker.sock",
    option: "target.compose.docker_host",
    stack: "project/stack",
    images: [{ name: "quorumkit/node:0.1.0", option: "target.compose.image" }],
    ports: [],
    containers: [{ name: "stack-orders-1" }],
    ...more,
  };
}

async function reasons(news: Properties, more: Partial<Context> = {}, olds?: Properties): Promise<string[]> {
  return ((await handler.check?.({ ...context, ...more }, olds, news)) ?? []).map(
    ({ property, reason }) => `${property}: ${reason}`,
  );
}

/** Returns a port that stays in use until the test ends. */
async function takenPort(t: TestContext): Promise<number> {
  const server = createServer().listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  return (server.address() as { port: number }).port;
}

function requestPort(port: number, container = "stack-prometheus", address = "127.0.0.1") {
  return { address, port, option: "observability.prometheus.port", container };
}

beforeEach(() => {
  lines = [];
  calls = [];
  const endpoint = "unix:///var/run/docker.sock";
  model = {
    trouble: undefined,
    endpoint,
    containers: [],
    networks: {},
    images: new Set(["quorumkit/node:0.1.0"]),
    registry: new Set(),
  };
});

test("reports no problems on a usable host", async () => {
  const [port = 0] = await freePorts(1);
  assert.deepEqual(await reasons(inputs({ ports: [requestPort(port)] })), []);
  assert.deepEqual(lines, []);
});

describe("an unusable engine", () => {
  test("is reported with the option and the fix", async () => {
    model.trouble = "Cannot connect to the Docker daemon at unix:///run/docker.sock. Is the docker daemon running?";
    const [reason = "", ...others] = await reasons(inputs());
    assert.deepEqual(others, []);
    assert.match(
      reason,
      /^dockerHost: target\.compose\.docker_host: cannot connect to Docker at unix:\/\/\/run\/docker\.sock: Cannot connect.*systemctl start docker.*set target\.compose\.docker_host/,
    );
    assert.deepEqual(calls, []);
  });

  test("suggests the docker group if permission is denied", async () => {
    model.trouble = "permission denied while trying to connect to the Docker daemon socket";
    assert.match((await reasons(inputs())).join(), /add the user to the docker group/);
  });
});

describe("an engine that differs from the docker command's", () => {
  const defaultInputs = inputs({ dockerHost: "unix:///var/run/docker.sock" });

  test("causes one warning if it was not chosen explicitly", async () => {
    model.endpoint = "unix:///run/user/1000/docker.sock";
    assert.deepEqual(await reasons(defaultInputs, { recorded: false }), []);
    assert.match(
      lines.join(),
      /^warning: your Docker CLI uses unix:\/\/\/run\/user.*set target\.compose\.docker_host to/,
    );
    lines = [];
    await reasons(defaultInputs);
    await reasons(inputs(), { recorded: false });
    assert.deepEqual(lines, []);
  });

  test("suggests the other endpoint if it does not respond", async () => {
    Object.assign(model, { endpoint: "unix:///run/user/1000/docker.sock", trouble: "Cannot connect" });
    assert.match(
      (await reasons(defaultInputs)).join(),
      /or set target\.compose\.docker_host to unix:\/\/\/run\/user\/1000/,
    );
  });
});

describe("a port", () => {
  test("in use is reported with the option and the process", async (t) => {
    const port = await takenPort(t);
    const [reason = ""] = await reasons(inputs({ ports: [requestPort(port)] }));
    assert.match(
      reason,
      new RegExp(
        `^ports\\[0\\]: observability\\.prometheus\\.port: port ${port} on 127\\.0\\.0\\.1 is already in use by \\S.* \\(process ${process.pid}\\)\\. Stop the process that uses it, or set observability\\.prometheus\\.port to a different port$`,
      ),
    );
    assert.equal((await reasons(inputs({ ports: [requestPort(port, "stack-prometheus", "0.0.0.0")] }))).length, 1);
  });

  test("is available to the container that already has it", async (t) => {
    const port = await takenPort(t);
    const ports = [{ address: "127.0.0.1", port }];
    model.containers = [{ name: "stack-prometheus", running: true, labels: stackLabels, ports }];
    assert.deepEqual(await reasons(inputs({ ports: [requestPort(port)] })), []);
    assert.deepEqual(await reasons(inputs({ ports: [requestPort(port, "stack-prometheus", "0.0.0.0")] })), []);
  });

  test("held by another container is reported with that container", async (t) => {
    const port = await takenPort(t);
    const ports = [{ address: "0.0.0.0", port }];
    model.containers = [{ name: "web", running: true, labels: {}, ports }];
    assert.match(
      (await reasons(inputs({ ports: [requestPort(port)] }))).join(),
      /in use by the container web\. Stop it/,
    );
    model.containers = [{ name: "stack-grafana", running: true, labels: stackLabels, ports }];
    assert.match(
      (await reasons(inputs({ ports: [requestPort(port)] }))).join(),
      /used by stack-grafana of this stack until/,
    );
  });

  test("on an address that the host does not have is reported", async () => {
    const ports = [requestPort(8080, "stack-prometheus", "203.0.113.7")];
    assert.match((await reasons(inputs({ ports }))).join(), /203\.0\.113\.7, which is not an address of this host/);
  });

  test("requested by two containers is reported once", async () => {
    const [port = 0] = await freePorts(1);
    const ports = [
      requestPort(port),
      { ...requestPort(port, "stack-grafana", "0.0.0.0"), option: "observability.grafana.port" },
    ];
    const [reason = "", ...others] = await reasons(inputs({ ports }));
    assert.deepEqual(others, []);
    assert.match(reason, /^ports\[1\]: observability\.grafana\.port: .* also used by stack-prometheus/);
  });
});

describe("a container name", () => {
  test("is rejected if another stack's or an unmanaged container has it", async () => {
    const other = { name: "stack-orders-1", running: false, ports: [] };
    model.containers = [{ ...other, labels: { "quorumkit.stack": "shop/stack" } }];
    assert.match(
      (await reasons(inputs())).join(),
      /^containers\[0\]: a container named stack-orders-1 already exists.*belongs to the stack shop\/stack/,
    );
    model.containers = [{ ...other, labels: {} }];
    assert.match(
      (await reasons(inputs())).join(),
      /not created by quorumkit\. Remove it \(docker rm --force stack-orders-1\)/,
    );
    model.containers = [{ ...other, labels: stackLabels }];
    assert.deepEqual(await reasons(inputs()), []);
  });

  test("is rejected if this stack's container has it but the component is not in the state", async () => {
    model.containers = [{ name: "stack-orders-1", running: true, ports: [], labels: stackLabels }];
    const [reason = "", ...others] = await reasons(inputs(), { recorded: false });
    assert.deepEqual(others, []);
    assert.match(reason, /stack-orders-1 already exists.*aliases: \["urn:pulumi:stack::project::quorumkit:compose:/);
    assert.match(reason, /docker rm --force stack-orders-1.*volumes keep the data/);
    // A single node from an earlier release may exist without an ownership record.
    model.containers = [{ name: "stack-lone", running: true, ports: [], labels: { "quorumkit.node": "lone" } }];
    assert.deepEqual(await reasons(inputs({ containers: [], loneNode: "stack-lone" }), { recorded: false }), []);
  });
});

test("reports a missing host file", async () => {
  const hostPaths = [{ path: "/nowhere/ca.crt", container: "stack-orders-1" }];
  assert.match((await reasons(inputs({ hostPaths }))).join(), /^hostPaths\[0\]: \/nowhere\/ca\.crt does not exist/);
});

test("reports an unreadable key that must be copied, with the account", async () => {
  // Root can read everything and cannot switch accounts temporarily, so this uses a separate process.
  using folder = temporaryFolder();
  const path = join(folder.path, "privkey.pem");
  await writeFile(path, "", { mode: 0o000 });
  await chmod(folder.path, 0o755);
  const program = `
    import { findPathProblem } from ${JSON.stringify(new URL("docker-host.ts", import.meta.url))};
    if (process.getuid() === 0) process.setuid(65534);
    const wanted = { path: ${JSON.stringify(path)}, container: "stack-load-balancer" };
    console.log(findPathProblem(wanted), findPathProblem({ ...wanted, copied: true }));`;
  const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "--eval", program]);
  assert.match(
    stdout,
    /^undefined \S+\/privkey\.pem is not readable by the user that runs Pulumi \(uid \d+\), but container/,
  );
});

describe("while the containers exist", () => {
  const labels = { ...stackLabels, "quorumkit.cluster": "orders" };
  const container = { name: "stack-orders-1", running: true, labels, ports: [] };
  const clusterInputs = (more: Properties = {}) => inputs({ cluster: "orders", ...more });

  beforeEach(() => {
    model.containers = [container];
    model.networks = { "stack-orders": ["10.77.0.0/24"] };
  });

  test("rejects a new cluster name, even if the state lacks the old one", async () => {
    for (const olds of [clusterInputs(), inputs()]) {
      const [reason = "", ...others] = await reasons(clusterInputs({ cluster: "shop", containers: [] }), {}, olds);
      assert.match(
        reason,
        /^cluster: name cannot change from orders to shop in place \(migrate\): .* Revert the change\./,
      );
      assert.deepEqual(others, []);
      assert.deepEqual(await reasons(clusterInputs(), {}, olds), []);
    }
  });

  test("rejects a new subnet, but not a different notation of the same one", async () => {
    const subnet = "10.77.0.0/24";
    const change = (to: string | undefined, from?: string) =>
      reasons(clusterInputs({ subnet: to }), {}, clusterInputs({ subnet: from }));
    assert.match(
      (await change("10.78.0.0/24", subnet)).join(),
      /^subnet: target\.compose\.subnet cannot change from 10\.77\.0\.0\/24 to 10\.78\.0\.0\/24 in place .* 1\. pulumi destroy/,
    );
    assert.match((await change("10.78.0.0/24")).join(), /^subnet: /);
    assert.match((await change(undefined, subnet)).join(), /to a subnet chosen by Docker/);
    assert.deepEqual(await change(subnet), []);
    model.networks = { "stack-orders": ["172.18.0.0/16", "fd00:1:0::/64"] };
    assert.deepEqual(await change("fd00:1::/64"), []);
    model.networks = {};
    assert.deepEqual(await change("10.78.0.0/24", subnet), []);
  });

  test("rejects a new engine, but not a different endpoint of the same one", async () => {
    const moved = clusterInputs({ dockerHost: "unix:///run/other.sock" });
    assert.deepEqual(await reasons(moved, {}, clusterInputs()), []);
    model.containers = [];
    assert.match(
      (await reasons(moved, {}, clusterInputs())).join(),
      /^dockerHost: target\.compose\.docker_host cannot change from unix:\/\/\/run\/docker\.sock to unix:\/\/\/run\/other\.sock/,
    );
  });
});

test("reports all problems at once", async (t) => {
  const port = await takenPort(t);
  model.containers = [{ name: "stack-orders-1", running: true, labels: {}, ports: [] }];
  const hostPaths = [{ path: "/nowhere", container: "stack-orders-1" }];
  assert.equal((await reasons(inputs({ ports: [requestPort(port)], hostPaths }))).length, 3);
});

test("does not query the engine while an input is unknown", async () => {
  const known = Object.entries(inputs()).filter(([name]) => name !== "images");
  assert.deepEqual(await reasons(Object.fromEntries(known)), []);
  assert.deepEqual(calls, []);
});

describe("a missing image", () => {
  beforeEach(() => {
    model.images.clear();
  });

  test("is announced in the preview", async () => {
    assert.deepEqual(await reasons(inputs()), []);
    assert.deepEqual(await handler.completeInputs?.(context, undefined, inputs()), { imageIds: {} });
    assert.deepEqual(lines, [
      "info: target.compose.image: quorumkit/node:0.1.0 is not on the Docker host and will be pulled",
    ]);
    assert.deepEqual(calls, ["containers"]);
  });

  test("is pulled before anything else is created", async () => {
    model.registry.add("quorumkit/node:0.1.0");
    await handler.create(context, inputs());
    assert.deepEqual(calls, ["pull quorumkit/node:0.1.0"]);
    await handler.update(context, "id", inputs(), inputs());
    assert.deepEqual(calls, ["pull quorumkit/node:0.1.0"]);
  });

  test("is reported with its option if it cannot be pulled, for every such image", async () => {
    const images = [
      { name: "quorumkit/none:1", option: "target.compose.image" },
      { name: "prom/none:1", option: "observability.prometheus.image" },
      { name: "quorumkit/node:1", option: "target.container.image" },
    ];
    await assert.rejects(handler.create(context, inputs({ images })), (error: Error) => {
      assert.match(
        error.message,
        /target\.compose\.image: the image quorumkit\/none:1 .* manifest unknown\. Nothing was changed\. Build or load it/,
      );
      assert.match(error.message, /observability\.prometheus\.image: the image prom\/none:1/);
      assert.match(
        error.message,
        /target\.container\.image: .* Build it on that host: DOCKER_HOST=\S+ npx quorumkit images, or set/,
      );
      return true;
    });
  });
});

test("reports no diff for a host that has everything", async () => {
  const { changes, notes } = await handler.diff(context, "id", inputs({ hostPaths: [] }), inputs());
  assert.deepEqual([changes, notes], [[], []]);
});

test("reports a rebuilt image as a changed ID", async () => {
  const { state } = await handler.create(context, inputs());
  const next = { ...inputs(), ...(await handler.completeInputs?.(context, undefined, inputs())) };
  assert.deepEqual(await handler.diff(context, "id", state, next), { changes: [], notes: [] });
  const rebuilt = { ...next, imageIds: { "quorumkit/node:0.1.0": "sha256:other" } };
  assert.deepEqual(await handler.diff(context, "id", state, rebuilt), {
    changes: [{ path: 'imageIds["quorumkit/node:0.1.0"]', kind: "update", input: true }],
    notes: ["quorumkit/node:0.1.0 was rebuilt or pulled again: containers that use the old image will be replaced"],
  });
});

test("parses an engine's containers", () => {
  const output = [
    {
      Name: "/web",
      State: { Running: true },
      Config: { Labels: null },
      HostConfig: { PortBindings: { "80/tcp": [{ HostIp: "", HostPort: "8080" }], "81/tcp": null } },
      Mounts: [
        { Type: "bind", Source: "/srv/web", Destination: "/etc/web" },
        { Type: "volume", Source: "/var/lib/docker/volumes/web/_data", Destination: "/data" },
      ],
    },
    { Name: "/b", State: { Running: false }, Config: { Labels: stackLabels }, HostConfig: { PortBindings: null } },
  ];
  assert.deepEqual(parseContainers(JSON.stringify(output)), [
    {
      name: "web",
      running: true,
      labels: {},
      ports: [{ address: "0.0.0.0", port: 8080 }],
      hostPaths: { "/etc/web": "/srv/web" },
    },
    { name: "b", running: false, labels: stackLabels, ports: [], hostPaths: {} },
  ]);
});

test("finds listening sockets in a kernel table", () => {
  const table = [
    "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode",
    "   0: 0100007F:1F90 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 41 1 0 100 0 0 10 0",
    "   1: 0100007F:1F90 0100007F:9C40 01 00000000:00000000 00:00000000 00000000     0        0 42 1 0 20 4 30 10 -1",
    "   2: 00000000:1F91 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 43 1 0 100 0 0 10 0",
  ].join("\n");
  assert.deepEqual(listeningSockets(table, 8080), ["socket:[41]"]);
  assert.deepEqual(listeningSockets("", 8080), []);
});

test("rejects a container that another resource of the program also claims, and names both", async () => {
  const handler = dockerHost(engine, {});
  assert.deepEqual(await handler.check?.({ ...context, urn: "urn:one" }, undefined, inputs()), []);
  const [failure] = (await handler.check?.({ ...context, urn: "urn:two" }, undefined, inputs())) ?? [];
  assert.match(failure?.reason ?? "", /^container \S+ is also managed by urn:one\./);
});
