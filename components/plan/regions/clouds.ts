/** Cloud-specific Kubernetes settings. Zones need none, because every cloud sets `topology.kubernetes.io/zone`. */
import type { Region } from "@quorumkit/schema";

/** Settings that select the kind of load balancer for a Service of type LoadBalancer. */
export interface BalancerSettings {
  /** `loadBalancerClass`, which is immutable. */
  className?: string;
  annotations: Readonly<Record<string, string>>;
}

interface CloudSettings {
  /** A class of zonal disks, because members replicate their own data. If unset, the default class is used. */
  storageClass?: string;
  /** By `exposure`. */
  balancers: Readonly<Record<Region["exposure"], BalancerSettings>>;
}

const aws = "service.beta.kubernetes.io/aws-load-balancer-";

function networkLoadBalancer(scheme: "internal" | "internet-facing"): BalancerSettings {
  return {
    className: "service.k8s.aws/nlb",
    annotations: {
      [`${aws}scheme`]: scheme,
      [`${aws}nlb-target-type`]: "ip",
      // A member runs in one zone, but its load balancer's name resolves to an address in every zone.
      [`${aws}attributes`]: "load_balancing.cross_zone.enabled=true",
    },
  };
}

const plain: BalancerSettings = { annotations: {} };

const clouds: Readonly<Record<NonNullable<Region["provider"]>, CloudSettings>> = {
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

/** A region without a provider counts as on-premises. */
export function getCloudSettings({ provider = "on_premises" }: Pick<Region, "provider">): CloudSettings {
  return clouds[provider];
}
