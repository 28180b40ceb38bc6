import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { type ClusterSpec, clusterSpecSchema } from "../cluster-spec.ts";
import { show, type Problem } from "../kit/problems.ts";
import { validateWire, type Model } from "../kit/validate.ts";
import { systemNames } from "../presets/systems.ts";
import { workloads } from "../workloads/index.ts";
import { autoscalingRules } from "./autoscaling.ts";
import { loadBalancerRules } from "./load-balancer.ts";
import { regionsRules } from "./regions.ts";
import { securityRules } from "./security.ts";

const rules = [
  ...securityRules,
  ...workloads.flatMap((workload) => workload.rules ?? []),
  ...workloads.flatMap((workload) => workload.clusterRules ?? []),
  ...loadBalancerRules,
  ...autoscalingRules,
  ...regionsRules,
];
const smallest = { name: "example", system: "coordinator" };
const model: Model<ClusterSpec> = { schema: clusterSpecSchema, rules, smallest };

function problems(spec: Record<string, unknown>): Problem[] {
  const { errors, warnings } = validateWire(model, { ...smallest, ...spec });
  return [...errors, ...warnings];
}

/** Formats a problem as one line. */
const line = ({ severity, path, message, got, want }: Problem) =>
  `${severity} ${path}: ${message}; got ${got === undefined ? "nothing" : show(got)}; want ${want}`;

const hash = `$2b$12$${"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ01234".slice(0, 53)}`;

for (const system of systemNames) {
  test(`the minimal spec of ${system} has no problems`, () => {
    assert.deepEqual(problems({ system }).map(line), []);
  });
}

describe("every rule has a counterexample that violates only that rule", () => {
  for (const rule of rules) {
    test(rule.id, () => {
      // These rules do not depend on the target.
      const found = problems(
        Object.fromEntries(Object.entries(rule.counterexample).filter(([key]) => key !== "target")),
      );
      assert.ok(found.length > 0);
      assert.deepEqual(
        found.map(({ rule: id, severity }) => ({ id, severity })),
        found.map(() => ({ id: rule.id, severity: rule.severity })),
      );
    });
  }
});

test("rejects a jwt provider without a secret", () => {
  assert.deepEqual(
    problems({ security: { auth: { providers: [{ type: "jwt" }] } } }).map(({ path, message, want }) => ({
      path,
      message,
      want,
    })),
    [
      {
        path: "security.auth.providers[0].secret",
        message: "a jwt provider requires a secret to verify signatures",
        want: "a random secret of at least 32 bytes",
      },
    ],
  );
});

describe("problem messages", () => {
  const cases: readonly { name: string; spec: Record<string, unknown>; lines: readonly string[] }[] = [
    {
      name: "a published secret",
      spec: { security: { auth: { providers: [{ type: "jwt", secret: "your-jwt-secret" }] } } },
      lines: [
        "error security.auth.providers[0].secret: the secret of a jwt provider must have at least 32 bytes; got (hidden); want a random secret of at least 32 bytes",
        "error security.auth.providers[0].secret: this secret is a publicly known example value; got (hidden); want a newly generated random secret",
      ],
    },
    {
      name: "a published oauth2 secret",
      spec: {
        security: {
          auth: {
            providers: [
              {
                type: "oauth2",
                client_id: "your-oauth-client-id",
                client_secret: "your-oauth-client-secret",
                provider_url: "https://your-oauth-provider.com",
              },
            ],
          },
        },
      },
      lines: [
        "error security.auth.providers[0].client_secret: this secret is a publicly known example value; got (hidden); want a newly generated random secret",
      ],
    },
    {
      name: "a password hash that is none",
      spec: { security: { users: [{ username: "admin", password_hash: "$2b$12$..." }] } },
      lines: [
        "error security.users[0].password_hash: password_hash must be a complete bcrypt ($2b$…) or scrypt ($scrypt$ln=…) hash of the password, got (hidden); got (hidden); want a complete bcrypt ($2b$…) or scrypt ($scrypt$ln=…) hash of the password",
      ],
    },
    {
      name: "a user of a role that isn't there",
      spec: {
        security: {
          auth: { providers: [{ type: "jwt", secret: "0123456789abcdef0123456789abcdef" }] },
          users: [{ username: "readonly_app", password_hash: hash, roles: ["reader"] }],
        },
      },
      lines: [
        'error security.users[0].roles[0]: there is no role "reader"; got "reader"; want one of admin, operator, readonly, worker, submitter',
      ],
    },
    {
      name: "more copies of shards than members",
      spec: { system: "grape", members: 1, vectors: { replication_factor: 3 } },
      lines: [
        "error vectors.replication_factor: replication_factor exceeds the number of members, but each replica of a shard needs a different member; got 3; want at most 1, the number of members",
      ],
    },
    {
      name: "as many copies as members",
      spec: { system: "grape", members: 3, vectors: { replication_factor: 3, weaviate: { enabled: false } } },
      lines: [],
    },
    {
      name: "large caches in a small cache",
      spec: { vectors: { cache: { metadata: "2048Mi", queries: "1024Mi" } } },
      lines: [
        "error vectors.cache.size: the metadata and query caches together exceed the total cache size; got 2048Mi; want at least the sum of metadata and queries",
      ],
    },
    {
      name: "large caches",
      spec: { vectors: { cache: { size: "4096Mi", vectors: "2048Mi", metadata: "1024Mi", queries: "1024Mi" } } },
      lines: [],
    },
    {
      name: "gateways",
      spec: { autoscaling: { min_gateways: 20, max_gateways: 3 } },
      lines: [
        "error autoscaling.min_gateways: min_gateways must be at most max_gateways; got 20; want at most 3 (autoscaling.max_gateways)",
      ],
    },
    {
      name: "scaling policies",
      spec: {
        autoscaling: {
          policies: [
            { name: "cpu_scaling", metric: "cpu_utilization", threshold: 80, action: "scale_up", adjustment: 2 },
            { name: "memory_scaling", metric: "memory_utilization", threshold: 85, action: "scale_up", adjustment: 1 },
            {
              name: "low_usage_scaling",
              metric: "cpu_utilization",
              threshold: 30,
              action: "scale_down",
              adjustment: 1,
              duration: "600s",
            },
          ],
        },
      },
      lines: [],
    },
    {
      name: "CPU bounds in thousandths of a core",
      spec: { autoscaling: { vertical: { cpu: { min: "2500m", max: "2" } } } },
      lines: [
        "error autoscaling.vertical.cpu.min: min must be at most max; got 2500m; want at most 2 (autoscaling.vertical.cpu.max)",
      ],
    },
    {
      name: "two primary regions, one of them without a location",
      spec: {
        load_balancer: { geographic: { enabled: true } },
        regions: {
          list: [
            { name: "us-east-1", role: "primary", location: { latitude: 39.0458, longitude: -76.6413 } },
            { name: "eu-west-1", role: "primary" },
          ],
        },
      },
      lines: [
        "error regions.list: exactly one region must be the primary, not 2; got a list of 2; want one region with role: primary",
        "error regions.list[1].location: geographic balancing requires the location of each region; got nothing; want latitude and longitude",
        "warning load_balancer.geographic.enabled: geographic routing has no effect without regions.dns.read_host; got true; want a DNS name for reads in regions.dns.read_host, or false",
      ],
    },
    {
      name: "a certificate without its key",
      spec: { load_balancer: { tls: { enabled: true, cert_file: "/etc/nginx/ssl/server.crt" } } },
      lines: [
        "error load_balancer.tls.key_file: cert_file and key_file must be set together; got nothing; want the path of a PEM file, or neither option so that quorumkit issues a certificate",
      ],
    },
    {
      name: "a health check that outlasts its interval",
      spec: { load_balancer: { health_check: { interval: "5s", timeout: "10s" } } },
      lines: [
        "error load_balancer.health_check.timeout: timeout must be at most interval; got 10s; want at most 5s (load_balancer.health_check.interval)",
      ],
    },
  ];
  for (const { name, spec, lines } of cases) {
    test(name, () => {
      assert.deepEqual(problems(spec).map(line), lines);
    });
  }
});
