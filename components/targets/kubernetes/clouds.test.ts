/** Checks the planned objects against what the clouds' load balancers, network plugins and external-dns require. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { camelCase, layer, mapAt } from "@quorumkit/schema";
import { readStackCluster } from "../../../test/support/stack-files.ts";
import type { Override } from "../../plan/args/overrides.ts";
import { planDrainHook } from "./addons/drain.ts";
import { type Endpoint, findDeniedSide, type Policy } from "./addons/policy-problems.ts";
import { getObjectFields } from "./addons/testing/layouts.ts";
import { getObject, getObjectSpec } from "./nodes/testing/layouts.ts";
import { type KubernetesPlan, planKubernetes } from "./plan.ts";

type Values = Record<string, unknown>;

const aws = "service.beta.kubernetes.io/aws-load-balancer-";
const office = "203.0.113.0/24";

function toArgs(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(toArgs);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [camelCase(key), toArgs(item)]));
}

const shipped = layer(toArgs(readStackCluster("prod-us-west", { regions: true })) as Values, {
  regions: { secret: "a-secret-that-is-long-enough-for-regions" },
});

/** The shipped stack without Route 53, whose health checks rule out client restrictions. `items` change its regions in order. */
function withoutDns(items: readonly Values[] = []): Values {
  const regions = Object.fromEntries(Object.entries(mapAt(shipped["regions"])).filter(([key]) => key !== "dns"));
  const list = (regions["list"] as Values[]).map((each, index) => ({ ...each, ...items[index] }));
  return { ...shipped, regions: { ...regions, list } };
}

const natAddresses = [1, 2, 3].map((number) => ({ networks: [`10.${number}.0.0/16`, `198.51.100.${number}/32`] }));
const single = { name: "orders", system: "coordinator", members: 3, target: { kind: "kubernetes" } };
const kubernetes = (options: Values) => ({ target: { kubernetes: options } });
const eks = layer(single, kubernetes({ cloud: "aws" }));
const officeOnly = kubernetes({ networkPolicies: { clientNetworks: [office] } });
const adminNetworks = { loadBalancer: { access: { adminNetworks: ["10.0.0.0/8"] } } };

function plan(base: Values, ...more: Values[]): KubernetesPlan {
  const { value, errors } = planKubernetes(layer(base, ...more));
  assert.deepEqual(errors, []);
  assert.ok(value);
  return value;
}

/** Returns the errors, or else the warnings that `args` has and `base` does not. */
function problems(base: Values, more: Values, overrides: Record<string, Override> = {}): string[] {
  const { errors, warnings } = planKubernetes(layer(base, more), undefined, overrides);
  const usual = new Set(planKubernetes(base).warnings.map(({ message }) => message));
  return (errors.length > 0 ? errors : warnings.filter(({ message }) => !usual.has(message))).map(
    ({ severity, message }) => `${severity}: ${message}`,
  );
}

const annotationsOf = (planned: KubernetesPlan | undefined, key: string) =>
  getObject(planned?.objects ?? [], key).metadata.annotations ?? {};

function podOf({ objects }: KubernetesPlan, key: string): Endpoint {
  const { metadata, spec } = getObjectFields(objects, key);
  return { namespace: metadata.namespace ?? "", labels: spec.template?.metadata.labels ?? {} };
}

function allows({ objects }: KubernetesPlan, from: Endpoint, to: Endpoint, port: number): boolean {
  const policies = objects.flatMap(({ manifest }) => (manifest.kind === "NetworkPolicy" ? [manifest as Policy] : []));
  return findDeniedSide(policies, { from, to, port }) === undefined;
}

const west = plan(shipped);

describe("a single cluster", () => {
  test("gets the storage class and load balancer of its cloud, which is private by default", () => {
    const summarize = (options: Values) => {
      const planned = plan(single, kubernetes(options));
      const [claim] = getObjectSpec(planned.objects, "nodes")["volumeClaimTemplates"] as { spec: Values }[];
      const internal = Object.entries(annotationsOf(planned, "public")).some((entry) => /internal/i.test(entry.join()));
      return [claim?.spec["storageClassName"], getObjectSpec(planned.objects, "public")["loadBalancerClass"], internal];
    };
    const cases = [
      [{}, [undefined, undefined, false]],
      [{ cloud: "aws" }, ["gp3", "service.k8s.aws/nlb", true]],
      [{ cloud: "aws_auto_mode", exposure: "public", storageClass: "io2" }, ["io2", "eks.amazonaws.com/nlb", false]],
      [{ cloud: "gcp", exposure: "public" }, ["premium-rwo", "networking.gke.io/l4-regional-external", false]],
      [{ cloud: "azure" }, ["managed-csi-premium", undefined, true]],
    ] as const;
    assert.deepEqual(
      cases.map(([options]) => summarize(options)),
      cases.map(([, expected]) => expected),
    );
  });

  test("rejects an exposure that nothing would apply, and settings that contradict the region", () => {
    assert.match(
      problems(single, kubernetes({ exposure: "private" })).join(),
      /^error: .*exposure must be unset unless/,
    );
    assert.match(problems(shipped, kubernetes({ exposure: "private" })).join(), /^error: .*must be unset or public/);
    assert.match(problems(shipped, kubernetes({ cloud: "gcp" })).join(), /^error: .*must be unset or a value for aws/);
  });
});

describe("client addresses", () => {
  const attributes = `${aws}target-group-attributes`;

  test("the NLB preserves them for clients, but not between voters, which have hairpin traffic", () => {
    assert.match(annotationsOf(west, "public")[attributes] ?? "", /preserve_client_ip\.enabled=true/);
    assert.equal(annotationsOf(west.witness, "voter-1")[attributes], undefined);
    assert.equal(getObjectSpec(west.objects, "public")["loadBalancerSourceRanges"], undefined);
  });

  test("the spec's target group attributes are merged, and cannot hide the addresses from a filter", () => {
    const own = kubernetes({ annotations: { [attributes]: "deregistration_delay.timeout_seconds=600, a=b" } });
    assert.equal(
      annotationsOf(plan(eks, own), "public")[attributes],
      "preserve_client_ip.enabled=true,deregistration_delay.timeout_seconds=600,deregistration_delay.connection_termination.enabled=true,a=b",
    );
    for (const key of [attributes, `${attributes}.443`]) {
      const hidden = layer(eks, kubernetes({ annotations: { [key]: "preserve_client_ip.enabled=false" } }));
      assert.deepEqual(problems(hidden, adminNetworks), [
        `error: load_balancer.access.admin_networks cannot work, because all clients would have the NLB's addresses. Fix: set preserve_client_ip.enabled=true in ${key}`,
      ]);
    }
    const removed = { public: { merge: { metadata: { annotations: { [attributes]: "a=b" } } } } };
    assert.match(problems(eks, officeOnly, removed).join(), /^error: .*client_networks cannot work/);
  });

  test("client_networks admits only clients, other regions and health checks", () => {
    const planned = plan(withoutDns(natAddresses), officeOnly);
    assert.deepEqual(getObjectSpec(planned.objects, "public")["loadBalancerSourceRanges"], [
      office,
      ...natAddresses.flatMap(({ networks }) => networks),
    ]);
    const reaches = (address: string) => allows(planned, { address }, podOf(planned, "load-balancer"), 443);
    assert.deepEqual(["203.0.113.9", "198.51.100.2", "192.0.2.1"].map(reaches), [true, true, false]);
  });

  test("health checks get a port of their own if the NLB's subnets are not clients", () => {
    const stretched = layer(withoutDns(), { members: 3, regions: { mode: "stretched" }, backup: { enabled: false } });
    for (const planned of [plan(eks, officeOnly), plan(stretched, officeOnly)]) {
      const port = Number(annotationsOf(planned, "public")[`${aws}healthcheck-port`]);
      const reaches = (number: number) =>
        allows(planned, { address: "10.1.0.9" }, podOf(planned, "load-balancer"), number);
      assert.deepEqual([port, 443, 80].map(reaches), [true, false, false]);
      assert.match(JSON.stringify(planned.objects), new RegExp(`listen 0\\.0\\.0\\.0:${port};`));
      assert.deepEqual(getObjectSpec(planned.objects, "public")["loadBalancerSourceRanges"], [office]);
    }
    const custom = layer(eks, kubernetes({ annotations: { [`${aws}healthcheck-protocol`]: "HTTP" } }));
    assert.equal(annotationsOf(plan(custom), "public")[`${aws}healthcheck-port`], undefined);
    for (const base of [custom, layer(eks, { loadBalancer: { enabled: false } })]) {
      assert.match(problems(base, officeOnly).join(), /^error: the network policies block the NLB's health checks/);
    }
  });

  test("a restriction that would block replication names the missing addresses", () => {
    const shopOnly = kubernetes({ networkPolicies: { clientNamespaces: ["shop"] } });
    assert.deepEqual(problems(withoutDns(natAddresses.slice(0, 2)), shopOnly), [
      "error: target.kubernetes.network_policies.client_namespaces would block eu-west from replicating from us-west, whose exposure is public. " +
        "Fix: add the public (NAT) addresses of eu-west to regions.list.2.networks",
    ]);
    assert.deepEqual(
      problems(withoutDns(natAddresses), { security: { clientNetworks: ["10.0.0.0/8", "198.51.100.2/32"] } }),
      [
        "error: security.client_networks would block eu-west from replicating from us-west. Fix: add 198.51.100.3/32 to it",
      ],
    );
    assert.deepEqual(problems(withoutDns([{ exposure: "private" }]), officeOnly), []);
  });

  test("no filter is silently bypassed by disabled policies, a NodePort or an Ingress", () => {
    const off = layer(single, kubernetes({ networkPolicies: { enabled: false } }));
    const nodePort = { loadBalancer: { serviceType: "NodePort" } };
    assert.deepEqual(getObjectSpec(plan(off, officeOnly).objects, "public")["loadBalancerSourceRanges"], [office]);
    assert.match(problems(layer(off, nodePort), officeOnly).join(), /^warning: .*client_networks has no effect/);
    assert.equal(
      getObjectSpec(plan(single, nodePort, adminNetworks).objects, "public")["externalTrafficPolicy"],
      "Local",
    );
    const ingress = layer(single, kubernetes({ ingress: { kind: "ingress", host: "orders.example.com" } }));
    assert.match(problems(ingress, adminNetworks).join(), /^warning: .*Fix: set load_balancer.trusted_proxies/);
  });
});

test("every Service that needs a record has the annotations of old and new external-dns", () => {
  const hostnames = (annotations: Record<string, string>) =>
    ["external-dns.kubernetes.io/hostname", "external-dns.alpha.kubernetes.io/hostname"].map((key) => annotations[key]);
  const [region] = mapAt(shipped["regions"])["list"] as { endpoint: string; domain: string }[];
  const endpoint = new URL(region?.endpoint ?? "").host;
  const witness = `coordinator-witness-us-west-1.${region?.domain}`;
  assert.deepEqual(hostnames(annotationsOf(west, "public")), [endpoint, endpoint]);
  assert.deepEqual(hostnames(annotationsOf(west.witness, "voter-1")), [witness, witness]);
  const own = kubernetes({ annotations: { "external-dns.alpha.kubernetes.io/hostname": "a.test,b.test" } });
  assert.deepEqual(hostnames(annotationsOf(plan(shipped, own), "public")), ["a.test,b.test", "a.test,b.test"]);
});

describe("rolling updates behind an NLB", () => {
  const gateLabels = ({ objects }: KubernetesPlan) =>
    Object.entries(getObject(objects, "namespace").metadata.labels).filter(([key]) => key.includes("readiness-gate"));

  test("the namespace has the readiness gate label of its controller", () => {
    assert.deepEqual([west, plan(shipped, kubernetes({ cloud: "aws_auto_mode" })), plan(single)].map(gateLabels), [
      [["elbv2.k8s.aws/pod-readiness-gate-inject", "enabled"]],
      [["eks.amazonaws.com/pod-readiness-gate-inject", "enabled"]],
      [],
    ]);
    assert.equal(annotationsOf(west.witness, "voter-1")[`${aws}healthcheck-port`], "8443");
  });

  test("a pod drains for longer than two minutes, and the NLB keeps its connections until it is killed", () => {
    const timing = ({ objects }: KubernetesPlan) => {
      const pod = getObjectFields(objects, "load-balancer").spec.template?.spec;
      return [pod?.containers[0]?.["lifecycle"], pod?.["terminationGracePeriodSeconds"]];
    };
    const services = ["public", "load-balancer"].map((name) => `coordinator-${name}.coordinator.svc.cluster.local`);
    assert.deepEqual(timing(west), [{ preStop: planDrainHook(150, services) }, 185]);
    const path = "/spec/template/spec/containers/0/lifecycle/preStop/sleep/seconds";
    const shortened = planKubernetes(shipped, undefined, {
      "load-balancer": { patch: [{ op: "replace", path, value: 60 }] },
    });
    assert.deepEqual(timing(shortened.value ?? assert.fail()), [{ preStop: planDrainHook(60, services) }, 185]);
    assert.match(annotationsOf(west, "public")[`${aws}target-group-attributes`] ?? "", /timeout_seconds=185,/);
    assert.deepEqual(timing(plan(single)), [{ preStop: { sleep: { seconds: 5 } } }, 40]);
  });

  test("a destroy deletes the pods' Services first, which ends the drain", () => {
    const dependents = west.objects.filter(({ after }) => after.includes("load-balancer"));
    assert.deepEqual(
      dependents.map(({ manifest }) => `${manifest.kind} ${manifest.metadata.name}`),
      ["Service coordinator-load-balancer", "Service coordinator-public"],
    );
  });
});

describe("egress", () => {
  test("the backup job's rule matches the selector of the Service that it calls, as the VPC CNI requires", () => {
    const { egress } = getObjectSpec(west.objects, "policy-backup-nodes-egress") as { egress: Values[] };
    assert.deepEqual(egress[0]?.["to"], [
      { podSelector: { matchLabels: getObjectSpec(west.objects, "client")["selector"] } },
    ]);
    const to = [{ podSelector: { matchLabels: { "app.kubernetes.io/component": "node" } } }];
    const byComponent = { "policy-backup-nodes-egress": { merge: { spec: { egress: [{ to }] } } } };
    assert.match(
      problems(shipped, {}, byComponent).join(),
      /^error: on EKS, the network policies block backup from the Service coordinator:/,
    );
    assert.deepEqual(problems(shipped, kubernetes({ cloud: "on_premises" }), byComponent), []);
  });

  test("on EKS, only nodes with a bucket reach the Pod Identity Agent", () => {
    const reaches = (planned: KubernetesPlan, key: string) =>
      allows(planned, podOf(planned, key), { address: "169.254.170.23" }, 80);
    assert.deepEqual(
      [
        reaches(west, "nodes"),
        reaches(west, "alertmanager"),
        reaches(west, "load-balancer"),
        reaches(plan(eks), "nodes"),
      ],
      [true, false, false, false],
    );
  });

  test("a private standby reaches the other regions' buckets", () => {
    const planned = plan(withoutDns([1, 2, 3].map(() => ({ exposure: "private" }))));
    assert.equal(allows(planned, podOf(planned, "nodes"), { address: "192.0.2.1" }, 443), true);
  });

  const receiving = (...receivers: Values[]) => ({ observability: { alertmanager: { receivers } } });

  test("Alertmanager reaches each kind of receiver, and nothing else", () => {
    const receivers = receiving(
      { name: "pager", type: "pagerduty", key: "routing-key" },
      { name: "chat", type: "slack", url: "https://hooks.slack.com/services/secret-path" },
      { name: "address", url: "http://user:password@192.0.2.7:9000/secret-path" },
      { name: "service", url: "http://hook.ops.svc.cluster.local:8081" },
      { name: "short", url: "http://hook.tools:8081" },
      { name: "neighbour", url: "http://hook:8081" },
    );
    const planned = plan(shipped, receivers, {
      observability: { alertmanager: { watchdogUrl: "https://[2001:db8::7]:8443" } },
    });
    const tcp = (port: number) => [{ port, protocol: "TCP" }];
    const namespace = (name: string) => ({
      to: [{ namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": name } } }],
    });
    assert.deepEqual(getObjectSpec(planned.objects, "policy-alert-receivers")["egress"], [
      { ports: tcp(443) },
      { to: [{ ipBlock: { cidr: "192.0.2.7/32" } }], ports: tcp(9000) },
      { ports: tcp(8081) },
      ...["ops", "tools", "coordinator"].map(namespace),
      { to: [{ ipBlock: { cidr: "2001:db8::7/128" } }], ports: tcp(8443) },
    ]);
    assert.equal(allows(planned, podOf(planned, "alertmanager"), { address: "192.0.2.1" }, 443), true);
    assert.equal(allows(west, podOf(west, "alertmanager"), { address: "192.0.2.1" }, 443), false);
  });

  test("a receiver that cannot be reached is named, but its URL is not shown", () => {
    const hook = (url: string) => receiving({ name: "on-call", url: `${url}/secret-path` });
    const emptied = { "policy-alert-receivers": { merge: { spec: { egress: [] } } } };
    const found = [
      problems(single, hook("https://hooks.example.com"), emptied),
      problems(single, hook("http://10.0.0.256")),
      problems(single, hook("http://localhost:9000")),
    ].map((messages) => messages.join());
    assert.match(found[0] ?? "", /^error: the network policies block alerts to receiver on-call: .*egress_networks$/);
    assert.match(found[1] ?? "", /^error: no network policy can allow alerts to receiver on-call/);
    assert.match(found[2] ?? "", /^warning: alerts to receiver on-call stay in Alertmanager's pod/);
    assert.doesNotMatch(found.join(), /secret-path/);
    const listed = layer(single, kubernetes({ networkPolicies: { egressNetworks: ["192.0.2.0/24"] } }));
    assert.deepEqual(problems(listed, hook("https://hooks.example.com"), emptied), []);
  });
});
