/** What Kubernetes is called in each cloud. Zones need no row: machines have `topology.kubernetes.io/zone` everywhere. */
import type { Region } from "@quorumkit/schema";

/** What makes a Service of type LoadBalancer one of a kind. */
export interface Balancer {
  /** `loadBalancerClass`; it can't change once the Service is there. */
  className?: string;
  annotations: Readonly<Record<string, string>>;
}

interface Cloud {
  /** Of disks in one zone: members copy their data themselves. Without it the Kubernetes cluster's default. */
  storageClass?: string;
  /** By `exposure`. */
  balancers: Readonly<Record<Region["exposure"], Balancer>>;
}

const aws = "service.beta.kubernetes.io/aws-load-balancer-";

function networkLoadBalancer(scheme: "internal" | "internet-facing"): Balancer {
  return {
    className: "service.k8s.aws/nlb",
    annotations: {
      [`${aws}scheme`]: scheme,
      [`${aws}nlb-target-type`]: "ip",
      // A member stands in one zone, and the name of its balancer has an address in each.
      [`${aws}attributes`]: "load_balancing.cross_zone.enabled=true",
    },
  };
}

const plain: Balancer = { annotations: {} };

const clouds: Readonly<Record<NonNullable<Region["provider"]>, Cloud>> = {
  aws: {
    // EKS has no default class since 1.30.
    storageClass: "gp3",
    balancers: { public: networkLoadBalancer("internet-facing"), private: networkLoadBalancer("internal") },
  },
  gcp: {
    storageClass: "premium-rwo",
    balancers: {
      public: { className: "networking.gke.io/l4-regional-external", annotations: {} },
      private: {
        annotations: {
          "networking.gke.io/load-balancer-type": "Internal",
          "networking.gke.io/internal-load-balancer-allow-global-access": "true",
        },
      },
    },
  },
  azure: {
    storageClass: "managed-csi-premium",
    balancers: {
      public: plain,
      private: { annotations: { "service.beta.kubernetes.io/azure-load-balancer-internal": "true" } },
    },
  },
  on_premises: { balancers: { public: plain, private: plain } },
};

/** The row of a region; one that names no provider is on own premises. */
export function cloudOf({ provider = "on_premises" }: Pick<Region, "provider">): Cloud {
  return clouds[provider];
}
