/** The ports that each target exposes, to whom and for what purpose, must be the same in every preset. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { environmentNames, sizeNames, type Validation } from "@quorumkit/schema";
import {
  describeListeners,
  type Listener,
  getNodeListeners,
  getServiceListeners,
} from "../../components/plan/access.ts";
import { planCompose } from "../../components/targets/compose/spec.ts";
import { getPublicListeners } from "../../components/targets/kubernetes/addons/index.ts";
import { planKubernetes } from "../../components/targets/kubernetes/plan.ts";
import { planLocalCluster } from "../../components/targets/local-cluster/spec.ts";
import { getSingleNodeListeners, planSingleNode } from "../../components/targets/single-node/spec.ts";

type Args = Readonly<Record<string, unknown>>;

function valid<Value>({ value, errors }: Validation<Value>): Value {
  assert.ok(value, errors.map(({ message }) => message).join("\n"));
  return value;
}

const single = (args: Args) => getSingleNodeListeners(valid(planSingleNode(args, "/srv")));
const local = (args: Args) => getNodeListeners(valid(planLocalCluster(args, "/srv")).plan.nodes);
const kubernetes = (args: Args) => getPublicListeners(valid(planKubernetes(args)));
function compose(args: Args): Listener[] {
  const { spec, services } = valid(planCompose(args));
  return getServiceListeners(spec, services.services);
}

const container = (more: Args = {}) => ({ target: { singleNode: { runOn: "container", container: more } } });
const ingress = { kind: "ingress", host: "orders.example.com", tlsSecret: "orders" };

const targets: { name: string; openings: (args: Args) => Listener[]; args: Args; opens: string[] }[] = [
  {
    name: "process",
    openings: single,
    args: {},
    opens: [
      "API on 127.0.0.1:8080 for this host: no authentication",
      "metrics on 127.0.0.1:9090 for this host: no authentication",
    ],
  },
  {
    name: "process for others",
    openings: single,
    args: { api: { host: "0.0.0.0" } },
    opens: [
      "redirect to HTTPS on 0.0.0.0:8080 for other hosts: no authentication",
      "API on 0.0.0.0:8443 for other hosts: authentication required, TLS",
      "metrics on 127.0.0.1:9090 for this host: no authentication",
    ],
  },
  {
    name: "container",
    openings: single,
    args: container(),
    opens: [
      "API on 127.0.0.1:8080 for this host: no authentication except on admin paths",
      "metrics on 127.0.0.1:9090 for this host: no authentication",
    ],
  },
  {
    name: "container for others",
    openings: single,
    args: container({ publishAddress: "0.0.0.0" }),
    opens: [
      "redirect to HTTPS on 0.0.0.0:8080 for other hosts: no authentication",
      "API on 0.0.0.0:8443 for other hosts: authentication required, TLS",
      "metrics on 127.0.0.1:9090 for this host: no authentication",
    ],
  },
  {
    name: "systemd unit",
    openings: single,
    args: { target: { singleNode: { runOn: "systemd" } } },
    opens: [
      "API on 127.0.0.1:8080 for this host: no authentication",
      "metrics on 127.0.0.1:9090 for this host: no authentication",
    ],
  },
  {
    name: "local cluster",
    openings: local,
    args: { target: { kind: "local-cluster" } },
    opens: [
      "API on 127.0.0.1:8080 for this host: no authentication",
      "metrics on 127.0.0.1:9090 for this host: no authentication",
    ],
  },
  {
    name: "compose",
    openings: compose,
    args: { target: { kind: "compose" } },
    opens: [
      "nodes on 127.0.0.1:8080 for this host: no authentication except on admin paths",
      "load-balancer on 127.0.0.1:80 for this host: no authentication except on admin paths",
      "alertmanager on 127.0.0.1:9093 for this host: no authentication",
      "prometheus on 127.0.0.1:9090 for this host: no authentication",
      "grafana on 127.0.0.1:3000 for this host: password required",
    ],
  },
  {
    name: "compose for others, with its pages",
    openings: compose,
    args: { target: { kind: "compose", compose: { publishAddress: "0.0.0.0", pagesAddress: "0.0.0.0" } } },
    opens: [
      "nodes on 127.0.0.1:8080 for this host: authentication required",
      "redirect to HTTPS on 0.0.0.0:80 for other hosts: no authentication",
      "load-balancer on 0.0.0.0:443 for other hosts: authentication required, TLS",
      "prometheus on 0.0.0.0:9090 for other hosts: password required, TLS",
      "alertmanager on 0.0.0.0:9093 for other hosts: password required, TLS",
      "grafana on 0.0.0.0:3000 for other hosts: password required, TLS",
    ],
  },
  {
    name: "Kubernetes",
    openings: kubernetes,
    args: { target: { kind: "kubernetes" } },
    opens: [
      "redirect to HTTPS on orders-public:80 for other hosts: no authentication",
      "LoadBalancer Service on orders-public:443 for other hosts: authentication required, TLS",
    ],
  },
  {
    name: "Kubernetes without a load balancer",
    openings: kubernetes,
    args: { target: { kind: "kubernetes" }, loadBalancer: { enabled: false } },
    opens: [
      "redirect to HTTPS on orders-public:80 for other hosts: no authentication",
      "LoadBalancer Service on orders-public:443 for other hosts: authentication required, TLS",
    ],
  },
  {
    name: "Kubernetes for its own pods",
    openings: kubernetes,
    args: { target: { kind: "kubernetes" }, loadBalancer: { serviceType: "ClusterIP" } },
    opens: ["ClusterIP Service on orders-public:80 for other hosts: authentication required"],
  },
  {
    name: "Kubernetes behind an Ingress",
    openings: kubernetes,
    args: { target: { kind: "kubernetes", kubernetes: { ingress } }, loadBalancer: { serviceType: "ClusterIP" } },
    opens: [
      "ClusterIP Service on orders-public:80 for other hosts: authentication required",
      "ingress on orders.example.com:443 for other hosts: authentication required, TLS",
    ],
  },
];

const presets: Args[] = [{}, ...environmentNames.map((preset) => ({ preset })), ...sizeNames.map((size) => ({ size }))];

for (const { name, openings, args, opens } of targets) {
  test(`${name} exposes the same ports in every preset`, (t) => {
    const found = presets.map((preset) =>
      describeListeners(openings({ name: "orders", system: "coordinator", ...preset, ...args })),
    );
    for (const line of found[0] ?? []) t.diagnostic(`${name}: ${line}`);
    for (const [index, lines] of found.entries()) assert.deepEqual(lines, opens, JSON.stringify(presets[index]));
  });
}
