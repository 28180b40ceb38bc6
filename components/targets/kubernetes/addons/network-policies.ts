/** Turns a cluster's flows into network policies: a default deny, and an allow for each side of a flow. Pure. */
import { isDeepStrictEqual } from "node:util";
import type { types } from "@pulumi/kubernetes";
import { selectorLabels, type PodComponent } from "../../../plan/kubernetes-names.ts";
import type { Layout, PlannedObject } from "../object.ts";
import { nodeSelector } from "../nodes/index.ts";
import { planObject } from "../common.ts";
import { listFlows, type Destination, type Flow, type FlowPeer } from "./flows.ts";

type Peer = types.input.networking.v1.NetworkPolicyPeer;
type Spec = types.input.networking.v1.NetworkPolicySpec;

/** Annotation that describes a policy's purpose. */
const flowAnnotation = "quorumkit.io/flow";

/** Returns nothing if target.kubernetes.network_policies.enabled is false. */
export function planPolicies(layout: Layout): PlannedObject[] {
  if (!layout.spec.target.kubernetes.networkPolicies.enabled) return [];
  const denied: Spec = { podSelector: toPodSelector(layout, []), policyTypes: ["Ingress", "Egress"] };
  return [
    policy(layout, "deny", "denies all traffic to and from the cluster's pods that no other policy allows", denied),
    ...listFlows(layout).flatMap((flow) => flowPolicies(layout, flow)),
  ];
}

/**
 * `policy-<flow>` covers the receiver and `policy-<flow>-egress` the sender. One policy covers both if they are the same
 * pods.
 */
function flowPolicies(layout: Layout, flow: Flow): PlannedObject[] {
  const { name, description, from, to, service = to, alsoTo = [] } = flow;
  const anywhere = from.some((peer) => "anywhere" in peer);
  const ingress = [
    { ...(anywhere ? {} : { from: from.flatMap((peer) => toPeers(layout, peer)) }), ...toPortList(flow) },
  ];
  const egress = [{ ...flow, to: service }, ...alsoTo].map((each) => ({
    ...("anywhere" in each.to ? {} : { to: toPeers(layout, each.to) }),
    ...toPortList(each),
  }));
  const senders = from.flatMap((peer) => ("pods" in peer ? [toPodSelector(layout, peer.pods)] : []));
  if (!("pods" in to)) {
    return senders.map((podSelector) =>
      policy(layout, name, description, { podSelector, policyTypes: ["Egress"], egress }),
    );
  }
  const podSelector = toPodSelector(layout, to.pods);
  const [sender] = senders;
  if (sender === undefined) {
    return [policy(layout, name, description, { podSelector, policyTypes: ["Ingress"], ingress })];
  }
  if (isDeepStrictEqual(sender, podSelector)) {
    return [policy(layout, name, description, { podSelector, policyTypes: ["Ingress", "Egress"], ingress, egress })];
  }
  return [
    policy(layout, name, description, { podSelector, policyTypes: ["Ingress"], ingress }),
    policy(layout, `${name}-egress`, description, { podSelector: sender, policyTypes: ["Egress"], egress }),
  ];
}

function toPortList({ ports }: Destination): Pick<types.input.networking.v1.NetworkPolicyEgressRule, "ports"> {
  return ports === undefined ? {} : { ports: ports.map(({ port, protocol = "TCP" }) => ({ port, protocol })) };
}

function policy(layout: Layout, name: string, description: string, spec: Spec): PlannedObject {
  const annotations = { [flowAnnotation]: description };
  return planObject(layout, { key: `policy-${name}`, kind: "NetworkPolicy", annotations }, { spec });
}

function toPeers(layout: Layout, peer: FlowPeer): Peer[] {
  if ("pods" in peer) return [{ podSelector: toPodSelector(layout, peer.pods) }];
  if ("nodesOf" in peer) return [{ podSelector: { matchLabels: nodeSelector({ name: peer.nodesOf }) } }];
  if ("networks" in peer) return peer.networks.map((cidr) => ({ ipBlock: { cidr } }));
  if ("everyNamespace" in peer) return [{ namespaceSelector: {} }];
  if ("anywhere" in peer) return [];
  const [first, ...others] = peer.namespaces;
  const label = "kubernetes.io/metadata.name";
  if (others.length === 0) return [{ namespaceSelector: { matchLabels: { [label]: first ?? "" } } }];
  return [{ namespaceSelector: { matchExpressions: [{ key: label, operator: "In", values: [...peer.namespaces] }] } }];
}

/** Selects the pods of these components, or all the cluster's pods if the list is empty. */
function toPodSelector({ spec }: Layout, components: readonly PodComponent[]) {
  const [first, ...others] = components;
  if (others.length === 0) return { matchLabels: selectorLabels(spec, first) };
  return {
    matchLabels: selectorLabels(spec),
    matchExpressions: [{ key: "app.kubernetes.io/component", operator: "In", values: [...components] }],
  } satisfies types.input.meta.v1.LabelSelector;
}
