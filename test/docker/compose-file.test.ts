/** Starts one cluster from its Compose file alone, and one from its Swarm stack. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { request } from "node:http";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { parse, stringify } from "yaml";
import { run as runQuorumkit } from "../../cli/program.ts";
import { freePortBlock, freePorts } from "../support/ports.ts";
import { tryRun, run } from "../support/command.ts";
import { buildImages, provideDocker, type Docker } from "../support/docker.ts";
import { provideImages } from "../support/images.ts";
import { createNodeClient, type NodeClient } from "../support/node-client.ts";
import { temporaryFolder } from "../support/temporary.ts";
import { root } from "../support/toolchain.ts";
import { until } from "../support/until.ts";
import { createCertificate, getServedName } from "./served-certificate.ts";
import { balancerPort, ensureSwarm, forwardBalancer, labelHost } from "./swarm.ts";

const compose = process.env["QUORUMKIT_DOCKER_COMPOSE"] ?? "docker-compose";
const token = "an-admin-token-that-is-long-enough-for-it";
/** The test host may not allow more than this. */
const openFiles = 4096;
const resources = new AsyncDisposableStack();
const folder = resources.use(temporaryFolder()).path;
let docker: Docker;

before(async () => {
  docker = await provideDocker();
  resources.defer(() => docker.stop());
  await buildImages(docker);
  await provideImages(docker);
});

after(() => resources.disposeAsync());

/** Writes a stack file that differs from coordinator-compose in these sections. */
function writeStack(stack: string, sections: Readonly<Record<string, unknown>>): void {
  const file = parse(readFileSync(join(root, "stacks", "Pulumi.coordinator-compose.yaml"), "utf8")) as {
    config: { "quorumkit:cluster": Record<string, unknown> };
  };
  const spec = { ...file.config["quorumkit:cluster"], security: { admin_token: token }, ...sections };
  writeFileSync(join(folder, `Pulumi.${stack}.yaml`), stringify({ config: { "quorumkit:cluster": spec } }));
}

/** Runs the CLI command and returns its output, without warnings. */
async function writeFiles(stack: string, ...more: string[]): Promise<string> {
  const printed = { out: "", error: "" };
  const to = (where: keyof typeof printed) => (text: string) => {
    printed[where] += text;
  };
  const args = ["compose-file", "--stack", stack, "--output", join(folder, stack), ...more];
  const output = { print: to("out"), printError: to("error") };
  const code = await runQuorumkit(args, { directory: folder, ...output, now: Date.now });
  assert.equal(code, 0, printed.error);
  return printed.out;
}

const limited = (memory: string, cpu = "1") => ({
  requests: { cpu: "250m", memory: "256Mi" },
  limits: { cpu, memory },
});

/** More than any host that runs this test has. */
const manyCores = "1024";

describe("a cluster from its compose file", () => {
  const output = join(folder, "orders");
  let sections: Record<string, unknown>;
  let nodes: NodeClient[];
  let https: number;
  let urls: { node: string; balancer: string; prometheus: string; grafana: string };

  /** Overwrites the load balancer's certificate files, keeping them readable for its container's user. */
  async function writeCertificate(name: string): Promise<void> {
    const { certificate, key } = await createCertificate(name);
    writeFileSync(join(folder, "fullchain.pem"), certificate);
    writeFileSync(join(folder, "privkey.pem"), key, { mode: 0o644 });
  }

  /** Runs Compose on the test's daemon. */
  const onDaemon = (...args: string[]) =>
    run(compose, ["--file", join(output, "compose.yaml"), ...args], {
      env: { ...process.env, DOCKER_HOST: docker.host },
    });

  /** Starts stopped services and waits until all nodes are ready. Compose waits only for liveness. */
  async function up(): Promise<void> {
    try {
      await onDaemon("up", "--detach", "--wait", "--wait-timeout", "180");
      await until("all nodes are ready", 180_000, async () => {
        const responses = await Promise.all(nodes.map((node) => node.ready()));
        return responses.every(({ ready }) => ready) || undefined;
      });
    } catch (error) {
      const shown = await onDaemon("ps", "--all");
      throw new Error(`${shown}\n${await onDaemon("logs", "--no-color", "--tail", "20")}`, { cause: error });
    }
  }

  before(async () => {
    resources.defer(async () => {
      await tryRun(compose, ["--file", join(output, "compose.yaml"), "down", "--volumes", "--timeout", "5"], {
        env: { ...process.env, DOCKER_HOST: docker.host },
      });
    });
    const nodePort = await freePortBlock(3, 1, 1);
    const [http = 0, secure = 0, prometheus = 0, alertmanager = 0, grafana = 0] = await freePorts(5);
    https = secure;
    await writeCertificate("first");
    const address = (port: number) => `http://127.0.0.1:${port}`;
    nodes = [0, 1, 2].map((position) => createNodeClient(address(nodePort + position), token));
    urls = {
      node: address(nodePort),
      balancer: address(http),
      prometheus: address(prometheus),
      grafana: address(grafana),
    };
    sections = {
      name: "orders",
      resources: limited("512Mi", manyCores),
      load_balancer: {
        http_port: http,
        https_port: https,
        redirect_http: false,
        tls: { enabled: true, cert_file: join(folder, "fullchain.pem"), key_file: join(folder, "privkey.pem") },
      },
      observability: {
        prometheus: { port: prometheus },
        alertmanager: { port: alertmanager },
        grafana: { port: grafana },
      },
      target: { kind: "compose", compose: { node_port: nodePort, subnet: "10.213.86.0/24", open_files: openFiles } },
    };
    writeStack("orders", sections);
    await writeFiles("orders");
  });

  test("all of its services become healthy", async (t) => {
    const started = performance.now();
    await up();
    t.diagnostic(`compose up --wait: ${((performance.now() - started) / 1000).toFixed(1)} s`);
    const shown = await onDaemon("ps", "--all", "--format", "json");
    const containers = shown
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line) as { Service: string; State: string; Health: string });
    const { services } = parse(readFileSync(join(output, "compose.yaml"), "utf8")) as {
      services: Record<string, { healthcheck?: unknown }>;
    };
    assert.deepEqual(
      containers.map(({ Service: name, State: state, Health: health }) => `${name} ${state} ${health}`).sort(),
      Object.entries(services)
        .map(([name, { healthcheck }]) => `${name} running ${healthcheck === undefined ? "" : "healthy"}`)
        .sort(),
    );
    for (const name of ["orders-1", "orders-2", "orders-3", "load-balancer", "prometheus", "grafana"]) {
      assert.ok(name in services, name);
    }
  });

  test("a write through one node is readable on another, and through the load balancer", async () => {
    const [first, second, third] = nodes;
    assert.ok(first && second && third);
    await first.put("kept", "from the first");
    assert.equal(await second.get("kept"), "from the first");
    await third.put("other", 3);
    assert.equal(await createNodeClient(urls.balancer, token).get("other"), 3);
  });

  test("rejects a website whose name resolves to this host", async () => {
    const status = (url: string, host: string) =>
      new Promise((resolve, reject) => {
        const sent = request(`${url}/api/v1/kv`, { headers: { host }, agent: false }, (response) => {
          response.resume().once("end", () => {
            resolve(response.statusCode);
          });
        });
        sent.once("error", reject).end();
      });
    for (const url of [urls.balancer, urls.node]) {
      assert.deepEqual([await status(url, "site.example.com"), await status(url, "localhost:8000")], [403, 200], url);
    }
  });

  test("monitoring covers the entire cluster", async () => {
    await until("every target of Prometheus is up", 270_000, async () => {
      const response = await fetch(`${urls.prometheus}/api/v1/targets?state=active`);
      const { data } = (await response.json()) as { data: { activeTargets: { health: string }[] } };
      const { activeTargets: targets } = data;
      return (targets.length > 3 && targets.every(({ health }) => health === "up")) || undefined;
    });
    assert.equal((await fetch(`${urls.grafana}/api/health`)).status, 200);
  });

  test("its containers are hardened as the file specifies", async () => {
    const id = (await onDaemon("ps", "--quiet", "orders-1")).trim();
    const [found] = JSON.parse(await docker.docker("inspect", id)) as {
      Config: { User: string };
      HostConfig: {
        ReadonlyRootfs: boolean;
        CapDrop: string[];
        SecurityOpt: string[];
        Memory: number;
        MemorySwap: number;
        CpuQuota: number;
        PidsLimit: number;
        RestartPolicy: { Name: string };
        Tmpfs: Record<string, string>;
        Ulimits: { Name: string; Soft: number }[];
      };
      Mounts: { Type: string; Destination: string; RW: boolean }[];
    }[];
    assert.ok(found);
    const { Config: config, HostConfig: host, Mounts: mounts } = found;
    assert.equal(config.User, "10001:10001");
    assert.equal(host.ReadonlyRootfs, true);
    assert.deepEqual(host.CapDrop, ["ALL"]);
    assert.deepEqual(host.SecurityOpt, ["no-new-privileges:true"]);
    assert.deepEqual([host.Memory, host.MemorySwap], [512 * 1024 * 1024, 512 * 1024 * 1024]);
    assert.equal(host.CpuQuota, Number(manyCores) * 100_000);
    assert.equal(host.PidsLimit, 1024);
    assert.equal(host.RestartPolicy.Name, "unless-stopped");
    assert.deepEqual(
      host.Ulimits.map(({ Name: name, Soft: soft }) => [name, soft]),
      [["nofile", openFiles]],
    );
    const writable = mounts.filter(({ RW: rw }) => rw).map(({ Type: type, Destination: path }) => `${type} ${path}`);
    assert.deepEqual(writable.sort(), ["volume /var/lib/quorumkit", "volume /var/lib/quorumkit-backups"]);
    assert.deepEqual(Object.keys(host.Tmpfs), ["/tmp"]);
  });

  test("the load balancer serves an overwritten certificate after a SIGHUP inside its container", async () => {
    assert.equal(await getServedName(https), "first");
    const before = await onDaemon("ps", "--quiet", "load-balancer");
    await writeCertificate("second");
    await onDaemon("exec", "-T", "load-balancer", "sh", "-c", "kill -HUP 1");
    await until("it is shown", 90_000, async () => (await getServedName(https)) === "second" || undefined);
    assert.equal(await onDaemon("ps", "--quiet", "load-balancer"), before);
  });

  test("a second up changes nothing", async () => {
    const before = await onDaemon("ps", "--quiet");
    await writeFiles("orders");
    await up();
    assert.equal(await onDaemon("ps", "--quiet"), before);
  });

  test("the printed commands roll out a change one node at a time, while clients keep writing", async () => {
    writeStack("orders", { ...sections, resources: limited("640Mi", manyCores) });
    const { commands } = JSON.parse(await writeFiles("orders", "--json")) as { commands: { update: string[] } };
    assert.equal(commands.update.length, 4);
    const env = { ...process.env, DOCKER_HOST: docker.host };
    for (const [position, command] of commands.update.entries()) {
      await run("sh", ["-euc", command.replaceAll("docker compose", compose)], { env });
      for (const node of nodes) assert.equal(await node.get("kept"), "from the first");
      await nodes[position % 3]?.put(`after-${position}`, position);
    }
    const ids = (await onDaemon("ps", "--quiet", "orders-1", "orders-2", "orders-3")).trim().split("\n");
    const memory = await docker.docker("inspect", "--format", "{{.HostConfig.Memory}}", ...ids);
    assert.equal(memory, `${640 * 1024 * 1024}\n`.repeat(3));
  });

  test("data survives down and up", async () => {
    await onDaemon("down");
    assert.equal(await docker.docker("ps", "--all", "--quiet"), "");
    await up();
    for (const node of nodes) {
      assert.equal(await node.get("kept"), "from the first");
      assert.equal(await node.get("other"), 3);
    }
  });
});

describe("a swarm from its stack file", () => {
  const file = join(folder, "bills", "stack.yaml");
  let sections: Record<string, unknown>;
  let balancer: ReturnType<typeof createNodeClient>;

  /** The images exist only on this host. */
  const deploy = () => docker.docker("stack", "deploy", "--resolve-image", "never", "--compose-file", file, "bills");

  before(async () => {
    sections = {
      name: "bills",
      // Swarm has no volume that several nodes can share.
      backup: { enabled: false },
      resources: limited("512Mi"),
      load_balancer: { http_port: balancerPort, tls: { enabled: false } },
      observability: { prometheus: { enabled: false }, node_exporter: { enabled: false } },
      target: { kind: "compose", compose: { open_files: openFiles } },
    };
    writeStack("bills", sections);
    await ensureSwarm(docker, resources);
    balancer = createNodeClient(await forwardBalancer(docker, "bills", resources), token);
    resources.defer(async () => {
      await tryRun("docker", ["--host", docker.host, "stack", "rm", "bills"]);
    });
  });

  test("all of its services run, and the load balancer accepts writes and reads", async (t) => {
    await labelHost(docker, await writeFiles("bills", "--swarm", "--json"));
    const started = performance.now();
    await deploy();
    await until("all services run", 360_000, async () => {
      const shown = await docker.docker("stack", "services", "--format", "{{.Name}} {{.Replicas}}", "bills");
      const lines = shown.trim().split("\n");
      return (lines.length > 3 && lines.every((line) => line.includes(" 1/1"))) || undefined;
    });
    await until("a write is taken", 180_000, async () => {
      await balancer.put("kept", "in the swarm");
      return true;
    });
    assert.equal(await balancer.get("kept"), "in the swarm");
    t.diagnostic(`stack deploy until the first write: ${((performance.now() - started) / 1000).toFixed(1)} s`);
  });

  test("identical files change nothing, and a change reaches the nodes without data loss", async () => {
    const getTaskTemplate = (service: string) =>
      docker.docker("service", "inspect", "--format", "{{json .Spec.TaskTemplate}}", `bills_${service}`);
    const before = await Promise.all(["bills-1", "load-balancer"].map(getTaskTemplate));
    await writeFiles("bills", "--swarm");
    await deploy();
    assert.deepEqual(await Promise.all(["bills-1", "load-balancer"].map(getTaskTemplate)), before);

    const containers = async () => {
      const ids = await docker.docker("ps", "--quiet", "--filter", "name=bills_bills-");
      return ids.split("\n").filter((id) => id !== "");
    };
    const old = new Set(await containers());
    assert.equal(old.size, 3);
    writeStack("bills", { ...sections, monitoring: { log_level: "debug" } });
    await writeFiles("bills", "--swarm");
    await deploy();
    await until("all nodes have new containers", 360_000, async () => {
      const now = await containers();
      return (now.length === 3 && now.every((id) => !old.has(id))) || undefined;
    });
    assert.equal(await until("a read is answered", 180_000, () => balancer.get("kept")), "in the swarm");
  });
});
