/** Cloud-specific Kubernetes settings. Zones need none, because every cloud sets `topology.kubernetes.io/zone`. */
import type { ClusterSpec, Problem, Region } from "@quorumkit/schema";
import { mustBe } from "../invalid-option.ts";
import { getCurrentRegion } from "./hosts.ts";

type Cloud = NonNullable<ClusterSpec["target"]["kubernetes"]["cloud"]>;
type Exposure = Region["exposure"];

/** Settings that select the kind of load balancer for a Service of type LoadBalancer. */
export interface BalancerSettings {
  /** `loadBalancerClass`, which is immutable. */
  className?: string;
  annotations: Readonly<Record<string, string>>;
}

interface CloudDefaults {
  /** If unset, the default class is used. A default must never change, because the class of a volume cannot. */
  storageClass?: string;
  balancers: Readonly<Record<Exposure, BalancerSettings>>;
  /** The namespace label that keeps a new pod unready until the cloud's load balancer routes to it. Its value is `enabled`. */
  readinessGateLabel?: string;
}

interface CloudSettings extends CloudDefaults {
  cloud: Cloud;
  /** The exposure of the clients' Service. */
  exposure: Exposure;
}

const aws = "service.beta.kubernetes.io/aws-load-balancer-";
export { aws as awsAnnotationPrefix };

/** Annotations that both the AWS Load Balancer Controller and EKS Auto Mode read. */
export const nlbAnnotations = {
  targetType: `${aws}nlb-target-type`,
  targetGroupAttributes: `${aws}target-group-attributes`,
  healthCheckPort: `${aws}healthcheck-port`,
  healthCheckProtocol: `${aws}healthcheck-protocol`,
  securityGroups: `${aws}security-groups`,
} as const;

function eks(className: string, readinessGateLabel: string): CloudDefaults {
  const networkLoadBalancer = (scheme: "internal" | "internet-facing"): BalancerSettings => ({
    className,
    annotations: {
      [`${aws}scheme`]: scheme,
      [nlbAnnotations.targetType]: "ip",
      // A member runs in one zone, but its load balancer's name resolves to an address in every zone.
      [`${aws}attributes`]: "load_balancing.cross_zone.enabled=true",
    },
  });
  return {
    // EKS has no default class since 1.30.
    storageClass: "gp3",
    balancers: { public: networkLoadBalancer("internet-facing"), private: networkLoadBalancer("internal") },
    readinessGateLabel,
  };
}

export const gkeExternalClass = "networking.gke.io/l4-regional-external";

const plain: BalancerSettings = { annotations: {} };

const clouds: Readonly<Record<Cloud, CloudDefaults>> = {
  aws: eks("service.k8s.aws/nlb", "elbv2.k8s.aws/pod-readiness-gate-inject"),
  aws_auto_mode: eks("eks.amazonaws.com/nlb", "eks.amazonaws.com/pod-readiness-gate-inject"),
  gcp: {
    storageClass: "premium-rwo",
    balancers: {
      public: { className: gkeExternalClass, annotations: {} },
      private: {
        annotations: {
          "networking.gke.io/load-balancer-type": "Internal",
          "networking.gke.io/internal-load-balancer-allow-global-access": "true",
        },
      },
    },
  },
  azure: {
    // Zone-redundant on clusters with several zones. AKS has no built-in class of zonal premium disks there.
    storageClass: "managed-csi-premium",
    balancers: {
      public: plain,
      private: { annotations: { "service.beta.kubernetes.io/azure-load-balancer-internal": "true" } },
    },
  },
  on_premises: { balancers: { public: plain, private: plain } },
};

/** Returns a spec's effective settings. `target.kubernetes` takes precedence over the region, which defaults to `regions.here`. */
export function getCloudSettings(
  { target, regions }: Pick<ClusterSpec, "target" | "regions">,
  region: Region | undefined = getCurrentRegion(regions),
): CloudSettings {
  const cloud =
    target.kubernetes.cloud ?? (region?.platform === "eks" ? "aws_auto_mode" : region?.provider) ?? "on_premises";
  const exposure = target.kubernetes.exposure ?? region?.exposure ?? "private";
  const { storageClass } = target.kubernetes;
  return { ...clouds[cloud], ...(storageClass === undefined ? {} : { storageClass }), cloud, exposure };
}

/** Returns the labels that the namespace needs for the clients' Service. */
export function getNamespaceLabels(spec: ClusterSpec): Record<string, string> {
  const { readinessGateLabel } = getCloudSettings(spec);
  if (readinessGateLabel === undefined || spec.loadBalancer.serviceType !== "LoadBalancer") return {};
  return { [readinessGateLabel]: "enabled" };
}

export function findReadinessGateLabel(className: string | undefined): string | undefined {
  if (className === undefined) return undefined;
  return Object.values(clouds).find(({ balancers }) => balancers.public.className === className)?.readinessGateLabel;
}

export function isEks(spec: Pick<ClusterSpec, "target" | "regions">): boolean {
  return toProvider(getCloudSettings(spec).cloud) === "aws";
}

export function toProvider(cloud: Cloud): NonNullable<Region["provider"]> {
  return cloud === "aws_auto_mode" ? "aws" : cloud;
}

/** Validates the options as the user set them, so it must run before {@link withCloudDefaults}. */
export function cloudProblems(spec: ClusterSpec): Problem[] {
  const { cloud, exposure } = spec.target.kubernetes;
  const region = getCurrentRegion(spec.regions);
  const problems: Problem[] = [];
  const add = (option: "cloud" | "exposure", want: string, because: string) =>
    problems.push(
      mustBe("cloud-settings-agree", `target.kubernetes.${option}`, spec.target.kubernetes[option], want, because),
    );
  // `on_premises` turns the defaults off, for example for self-managed Kubernetes on a cloud's hosts.
  if (cloud !== undefined && cloud !== "on_premises" && (region?.provider ?? toProvider(cloud)) !== toProvider(cloud)) {
    add("cloud", `unset or a value for ${region?.provider ?? ""}`, "that is the region's provider in regions.list");
  }
  if (exposure !== undefined && region !== undefined && exposure !== region.exposure) {
    add(
      "exposure",
      `unset or ${region.exposure}`,
      `other regions rely on the exposure of ${region.name} in regions.list`,
    );
  } else if (exposure !== undefined && getCloudSettings(spec).cloud === "on_premises") {
    add("exposure", "unset unless target.kubernetes.cloud names a cloud", "only a cloud's load balancer can apply it");
  }
  return problems;
}

/** Writes the effective settings into `target.kubernetes`, so that they also apply to a witness's spec, which has no region. */
export function withCloudDefaults(spec: ClusterSpec, region?: Region): ClusterSpec {
  const { cloud, exposure, storageClass } = getCloudSettings(spec, region);
  const effective = { cloud, exposure, ...(storageClass === undefined ? {} : { storageClass }) };
  return { ...spec, target: { ...spec.target, kubernetes: { ...spec.target.kubernetes, ...effective } } };
}

export function getAwsCliInstallCommand(platform: string = process.platform): string {
  if (platform === "darwin") return "brew install awscli";
  if (platform === "win32") return "winget install Amazon.AWSCLI";
  return 'curl -fsSLo awscli.zip "https://awscli.amazonaws.com/awscli-exe-linux-$(uname -m).zip" && unzip -q awscli.zip && sudo ./aws/install';
}
