/** Validation rules for the regions whose stacks create their EKS cluster (`platform: eks`). */
import type { ClusterSpec } from "../cluster-spec.ts";
import { type Region, regionsWithData } from "../regions.ts";
import { threeRegions } from "./region-examples.ts";
import { withMode } from "./region-modes.ts";
import { checkEach, type Rule, type Violation, violationIf } from "./rule.ts";

export const usesEks = ({ platform }: Region) => platform === "eks";

export const eksRegion = {
  platform: "eks",
  machines: { region: "us-west-2" },
  zones: ["us-west-2a", "us-west-2b", "us-west-2c"],
  networks: ["10.1.0.0/16"],
};
export const withDns = { dns: { host: "orders.example.com", zone_id: "Z0123456789ABCDEFGHIJ" } };

function isVpcNetwork(network = ""): boolean {
  const [, third = "", length = ""] = /^\d+\.\d+\.(\d+)\.0\/(1[6-9]|20)$/.exec(network) ?? [];
  return length !== "" && Number(third) % 2 ** (24 - Number(length)) === 0;
}

function checkRegion({ name, provider, machines, zones, networks }: Region): Violation[] {
  const awsRegion = machines.region ?? name;
  const isAwsRegion = /^(?!cn-)[a-z]{2}-[a-z]+-\d+$/.test(awsRegion);
  const ownZones = new Set(zones.filter((zone) => zone.slice(0, -1) === awsRegion && /[a-z]$/.test(zone)));
  return [
    ...violationIf(provider !== "aws", { path: "provider", message: "EKS runs on AWS", want: "aws, or no value" }),
    ...violationIf(!isAwsRegion, {
      path: "machines.region",
      message: `${awsRegion} is not a commercial AWS region`,
      want: "a region such as us-west-2",
    }),
    ...violationIf(isAwsRegion && (zones.length !== 3 || ownZones.size !== 3), {
      path: "zones",
      message: "the VPC of an EKS cluster spans three zones",
      want: `three different availability zones, such as ${awsRegion}a`,
    }),
    ...violationIf(!isVpcNetwork(networks[0]), {
      path: "networks",
      message: "the first network becomes the VPC's CIDR block",
      want: "a /16 to /20 IPv4 block that starts at its network address, such as 10.1.0.0/16",
    }),
  ];
}

export const regionPlatformRules: readonly Rule<ClusterSpec>[] = [
  {
    id: "eks-needs-the-global-stack",
    severity: "error",
    description:
      "platform: eks requires regions.mode and regions.dns, whose hosted zone gets the region's DNS records.",
    reads: ["regions.mode", "regions.list", "regions.dns"],
    check: ({ regions: { mode, dns, list } }) => {
      if (!list.some(usesEks)) return [];
      return [
        ...violationIf(mode === undefined, {
          path: "regions.mode",
          message: "platform: eks requires a multi-region cluster, because the global stack creates the VPC",
          want: "standby or stretched; for a cluster without regions, use the EksCluster component",
        }),
        ...violationIf(dns === undefined, {
          path: "regions.dns",
          message: "platform: eks requires a hosted zone for the DNS records of the region",
          want: "a host and its zone",
        }),
      ];
    },
    counterexample: threeRegions("standby", [eksRegion]),
  },
  withMode({
    id: "eks-regions-describe-their-vpc",
    description: "A region with platform: eks must have an AWS region, three of its zones, and a /16 to /20 network.",
    reads: ["regions.list"],
    check: ({ regions: { list } }) =>
      checkEach("regions.list", list, (region) => usesEks(region) && checkRegion(region)),
    counterexample: threeRegions("standby", [{ ...eksRegion, networks: ["10.1.0.0/24"] }], { regions: withDns }),
  }),
  withMode({
    id: "acm-terminates-tls",
    description:
      "An ACM certificate requires platform: eks in all regions with data, and TLS on the load balancer without client certificates.",
    reads: ["regions.list", "regions.dns", "loadBalancer.enabled", "loadBalancer.tls"],
    check: ({ regions: { list, dns }, loadBalancer: { enabled, tls } }) => {
      if (dns?.certificate !== "acm") return [];
      const path = "regions.dns.certificate";
      return [
        ...violationIf(!regionsWithData({ list }).every(usesEks), {
          path,
          message: "only a region with platform: eks gets an ACM certificate, and clients must trust every region",
          want: "kit, or platform: eks in all regions with data",
        }),
        ...violationIf(!enabled || !tls.enabled || tls.verifyPeer, {
          path,
          message:
            "the Network Load Balancer terminates TLS, and connects to nginx with TLS but without a client certificate",
          want: "kit, or load_balancer.tls enabled without verify_peer",
        }),
      ];
    },
    counterexample: threeRegions("standby", [], { regions: { dns: { ...withDns.dns, certificate: "acm" } } }),
  }),
  withMode({
    id: "eks-regions-use-their-own-cluster",
    description:
      "The stack of a region with platform: eks must not name a different Kubernetes cluster, and needs a LoadBalancer Service.",
    reads: ["regions.list", "regions.here", "target.kubernetes", "loadBalancer.serviceType"],
    check: ({ regions: { list, here }, target: { kubernetes }, loadBalancer }) => {
      if (!list.some((region) => region.name === here && usesEks(region))) return [];
      const message = `${here ?? ""} has platform: eks, so this stack deploys to the cluster that it creates`;
      const isAutoMode = (kubernetes.cloud ?? "aws_auto_mode") === "aws_auto_mode";
      return [
        ...(["kubeconfig", "context"] as const)
          .filter((option) => kubernetes[option] !== undefined)
          .map((option) => ({ path: `target.kubernetes.${option}`, message, want: "no value, or platform: existing" })),
        ...violationIf(!isAutoMode, { path: "target.kubernetes.cloud", message, want: "aws_auto_mode, or no value" }),
        ...violationIf(loadBalancer.serviceType !== "LoadBalancer", {
          path: "loadBalancer.serviceType",
          message: "with platform: eks, the DNS record of the endpoint points to a Network Load Balancer",
          want: "LoadBalancer",
        }),
      ];
    },
    counterexample: threeRegions("standby", [eksRegion], {
      regions: { ...withDns, here: "west" },
      target: { kubernetes: { context: "production" } },
    }),
  }),
];
