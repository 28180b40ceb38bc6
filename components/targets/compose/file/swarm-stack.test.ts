import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import fc from "fast-check";
import { parse } from "yaml";
import type { PlannedService, ServicePlan } from "../../../plan/service.ts";
import { labelCommands, swarmProblems, swarmStack, unpublishedPorts } from "./swarm-stack.ts";
import { arbitraryPlan, fullPlan, materials, requests, secretTexts } from "./testing/plans.ts";

/** A service's reference to a config or secret. */
interface Grant {
  source: string;
  target: string;
  uid: string;
  gid: string;
  mode: number;
}

/** The checked fields of a parsed stack. */
interface Parsed {
  services: Record<
    string,
    {
      configs?: Grant[];
      secrets?: Grant[];
      ports?: { published: number; mode: string }[];
      deploy: { placement: { constraints?: string[] } };
    }
  >;
  configs?: Record<string, { name: string; file: string }>;
  secrets?: Record<string, { name: string; file: string }>;
}

const [first, , balancer, grafana] = fullPlan.services;
assert.ok(first && balancer && grafana);

function render(plan: ServicePlan, created = materials): string {
  const { files, main } = swarmStack(plan, created, requests);
  return files.find(({ path }) => path === main)?.text ?? "";
}

function read(plan: ServicePlan, created = materials): Parsed {
  return parse(render(plan, created), { maxAliasCount: 0 }) as Parsed;
}

describe("a plan with all features", () => {
  test("matches the golden file", () => {
    assert.equal(render(fullPlan), readFileSync(join(import.meta.dirname, "testing", "full-plan.stack.yaml"), "utf8"));
  });

  test("has companion files that only the Docker CLI reads", () => {
    assert.deepEqual(
      swarmStack(fullPlan, materials, requests).files.filter(({ path }) => path !== "stack.yaml"),
      [
        { path: "config/load-balancer/etc/nginx/quorumkit/nginx.conf", text: "events {}\n", secret: false },
        { path: "config/orders-1/etc/quorumkit/node.yaml", text: "system: coordinator\n", secret: false },
        {
          path: "secrets/grafana.env",
          text: "GF_ROUTING_KEY=the-routing-key\nGF_SECURITY_ADMIN_PASSWORD=the-pa$$word 'of' grafana\n",
          secret: true,
        },
        { path: "secrets/orders-1/etc/quorumkit/join-token", text: "the-join-token", secret: true },
        { path: "secrets/orders-1/etc/quorumkit/keys/node.key", text: "the-key", secret: true },
      ],
    );
  });

  test("contains no secret", () => {
    const text = render(fullPlan);
    for (const secret of secretTexts) assert.ok(!text.includes(secret), secret);
  });

  test("lists the pinned services and the unpublished ports", () => {
    assert.deepEqual(
      labelCommands(fullPlan),
      ["orders-1", "orders-2", "load-balancer"].map(
        (name) => `docker node update --label-add quorumkit.orders.${name}=true MACHINE`,
      ),
    );
    assert.deepEqual(unpublishedPorts(fullPlan), [
      { service: "orders-1", port: 8080 },
      { service: "orders-2", port: 8080 },
    ]);
    assert.deepEqual(swarmProblems(fullPlan), []);
  });
});

describe("names of configs and secrets", () => {
  const named = (plan: ServicePlan, created = materials) =>
    Object.values({ ...read(plan, created).configs, ...read(plan, created).secrets }).map(({ name }) => name);
  const withContent = (text: string): ServicePlan => {
    const files = [{ directory: "/etc/quorumkit", files: [{ name: "a", content: { text, secret: true } }] }];
    return { ...fullPlan, services: [{ ...first, files }] };
  };

  test("change with the content, because Swarm rejects new content under the same name", () => {
    assert.deepEqual(named(withContent("x")), named(withContent("x")));
    assert.notDeepEqual(named(withContent("x")), named(withContent("y")));
  });

  test("reveal nothing about the content without the key", () => {
    assert.notDeepEqual(named(withContent("x")), named(withContent("x"), { ...materials, nameKey: "another" }));
  });

  test("stay within the length limit for long cluster and service names", () => {
    const name = "a".repeat(63);
    const service: PlannedService = { ...first, name };
    for (const each of named({ cluster: "b".repeat(63), services: [service] })) {
      assert.match(each, /^[a-zA-Z0-9](?:[a-zA-Z0-9._-]{0,62}[a-zA-Z0-9])?$/);
    }
  });
});

test("reports what Swarm does not support", () => {
  const publish = { address: "10.1.2.3", port: 80, option: "load_balancer.http_port" };
  const variable = { text: "one-half\nother-half", secret: true };
  const plan: ServicePlan = {
    cluster: "orders",
    subnet: "fd00:1::/64",
    services: [
      { ...balancer, ports: [{ name: "http", port: 80, publish }] },
      { ...grafana, environment: { KEY: variable } },
    ],
  };
  assert.deepEqual(
    swarmProblems(plan).map(({ path, message }) => `${path}: ${message}`),
    [
      'target.compose.subnet: subnet must be an IPv4 network, because Swarm networks support only IPv4, got "fd00:1::/64"',
      "target.compose.publish_address: publish_address must be 0.0.0.0 (publish on all addresses) or 127.0.0.1 " +
        '(publish nothing), because Swarm cannot publish on a specific address, got "10.1.2.3"',
      ": KEY of grafana must be a single line: a Swarm stack reads secret variables from a file with one variable per line",
    ],
  );
  assert.ok(!JSON.stringify(swarmProblems(plan)).includes("half"));
});

test("in any plan, each file is one config or secret and every name is valid", () => {
  fc.assert(
    fc.property(arbitraryPlan, (plan) => {
      const { files } = swarmStack(plan, materials, requests);
      const { services, configs = {}, secrets = {} } = read(plan);
      const written = new Map(files.map((file) => [`./${file.path}`, file]));
      const granted: string[] = [];
      for (const { name, files: planned, user } of plan.services) {
        const own = services[name];
        assert.ok(own);
        const grants = [...(own.configs ?? []), ...(own.secrets ?? [])];
        granted.push(...grants.map(({ source }) => source));
        assert.deepEqual(
          grants.map(({ target }) => target).sort(),
          planned.flatMap(({ directory, files: held }) => held.map((file) => `${directory}/${file.name}`)).sort(),
        );
        for (const { uid, gid } of grants) assert.deepEqual([uid, gid], [String(user.uid), String(user.gid)]);
        for (const { source, mode } of own.secrets ?? []) {
          assert.equal(mode, 0o400);
          assert.equal(written.get(secrets[source]?.file ?? "")?.secret, true);
        }
        for (const { source, mode } of own.configs ?? []) {
          assert.equal(mode, 0o444);
          assert.equal(written.get(configs[source]?.file ?? "")?.secret, false);
        }
        for (const { mode } of own.ports ?? []) assert.equal(mode, "host");
        for (const constraint of own.deploy.placement.constraints ?? []) {
          assert.match(constraint, /^node\.labels\.[a-z][a-z0-9.-]* == true$/);
        }
      }
      assert.deepEqual(granted.sort(), [...Object.keys(configs), ...Object.keys(secrets)].sort());
      const names = Object.values({ ...configs, ...secrets }).map(({ name }) => name);
      assert.equal(new Set(names).size, names.length);
      for (const name of names) assert.match(name, /^[a-zA-Z0-9](?:[a-zA-Z0-9._-]{0,62}[a-zA-Z0-9])?$/);
    }),
  );
});

test("warns if several nodes back up to volumes, and keeps the nodes on separate hosts", () => {
  const volume = { name: "orders-backups", path: "/var/lib/quorumkit-backups", keep: true, backups: true };
  const node = (name: string, shared: boolean): PlannedService => ({
    ...first,
    name,
    after: shared ? ["orders-1"] : [],
    volumes: [shared ? { ...volume, shared } : volume],
  });
  const plan = { ...fullPlan, services: [node("orders-1", false), node("orders-2", true)] };
  const rules = (services: PlannedService[]) =>
    swarmProblems({ ...plan, services }).filter(({ rule }) => rule === "swarm-backups-are-shared");
  const [problem] = rules(plan.services);
  assert.equal(problem?.severity, "warning");
  assert.match(problem.message, /^backup\.storage\.type should be s3, or filesystem with a path/);
  assert.equal(labelCommands(plan).length, 2);
  assert.deepEqual(rules(plan.services.slice(0, 1)), []);
});

test("escapes braces in variables and mount paths", () => {
  const environment = { OPEN: { text: "{{.Node.ID}}" }, HIDDEN: { text: "a{{b", secret: true } };
  const service = { ...grafana, environment, hostPaths: [{ host: "/srv/{{a}}", path: "/b" }] };
  const plan = { ...fullPlan, services: [service] };
  const written = parse(render(plan)) as {
    services: Record<string, { environment: unknown; volumes: { source: string }[] }>;
  };
  assert.deepEqual(written.services[service.name]?.environment, { OPEN: '{{"{{"}}.Node.ID}}' });
  assert.equal(written.services[service.name]?.volumes[0]?.source, '/srv/{{"{{"}}a}}');
  assert.ok(swarmStack(plan, materials, requests).files.some(({ text }) => text === 'HIDDEN=a{{"{{"}}b\n'));
});
