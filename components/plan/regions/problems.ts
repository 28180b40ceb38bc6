/** Validates that a region can be deployed on Kubernetes. Pure. */
import type { ClusterSpec, Problem } from "@quorumkit/schema";
import { backsUpToFolder } from "../backups.ts";
import { getMaxGateways } from "../clustered.ts";
import { mustBe } from "../invalid-option.ts";
import { getCurrentRegion } from "./hosts.ts";

/** These checks are not schema rules, because those also run on the global stack and on specs without secrets. */
export function regionProblems(spec: ClusterSpec): Problem[] {
  const { mode, here, list, secret } = spec.regions;
  if (mode === undefined) return [];
  if (getCurrentRegion(spec.regions) === undefined) {
    const names = `one of ${list.map(({ name }) => name).join(", ")}`;
    return [
      mustBe(
        "kubernetes-makes-one-region",
        "regions.here",
        here,
        names,
        "a KubernetesCluster deploys exactly one region",
      ),
    ];
  }
  const want = "set to the same value in every region's stack";
  const because = "the tokens and the CA are derived from it; generate it with openssl rand -hex 32";
  return [
    ...(secret === undefined ? [mustBe("regions-share-a-secret", "regions.secret", secret, want, because)] : []),
    ...caProblems(spec),
    ...networkProblems(spec),
    ...(mode === "stretched" ? stretchedProblems(spec) : standbyProblems(spec)),
  ];
}

function caProblems({ consensus, p2p, target }: ClusterSpec): Problem[] {
  const { from } = target.kubernetes.certificates;
  const rule = "regions-share-an-authority";
  const because = "regions authenticate each other with the CA that is derived from regions.secret";
  return [
    ...(from === "cert-manager" ? [mustBe(rule, "target.kubernetes.certificates.from", from, "kit", because)] : []),
    ...(p2p.tls.enabled ? [mustBe(rule, "p2p.tls.enabled", true, "unset", because)] : []),
    ...(consensus.engine === "embedded" ? [mustBe(rule, "consensus.engine", "embedded", "etcd", because)] : []),
  ];
}

function networkProblems({ regions, target }: ClusterSpec): Problem[] {
  if (!target.kubernetes.networkPolicies.enabled) return [];
  const because =
    "network policies allow traffic from a region by these CIDRs; alternatively, set target.kubernetes.network_policies.enabled to false";
  return regions.list.flatMap(({ name, networks }, index) => {
    if (networks.length > 0) return [];
    const path = `regions.list.${index}.networks`;
    return mustBe("policies-know-regions", path, networks, `the networks of ${name}`, because);
  });
}

function standbyProblems({ loadBalancer }: ClusterSpec): Problem[] {
  const because = "other regions and health checks reach a region through its load balancer";
  return loadBalancer.enabled
    ? []
    : [mustBe("standby-has-a-load-balancer", "load_balancer.enabled", false, "true in mode standby", because)];
}

function stretchedProblems(spec: ClusterSpec): Problem[] {
  const { autoscaling, backup, gateways } = spec;
  const [path, got, want] = autoscaling.enabled ? ["autoscaling.enabled", true, "false"] : ["gateways", gateways, "0"];
  const unknown = "members in other regions cannot discover this region's gateways";
  const anywhere = "a member in any region can become the leader and take backups";
  return [
    ...(getMaxGateways(spec) > 0
      ? [mustBe("stretched-has-members", path, got, `${want} in mode stretched`, unknown)]
      : []),
    ...(backsUpToFolder(spec)
      ? [mustBe("kubernetes-backups-go-to-a-bucket", "backup.storage.type", backup.storage.type, "s3", anywhere)]
      : []),
  ];
}
