/** A VPC across three zones, each with independent egress. */
import { Eip } from "@pulumi/aws/ec2/eip.js";
import { InternetGateway } from "@pulumi/aws/ec2/internetGateway.js";
import { NatGateway } from "@pulumi/aws/ec2/natGateway.js";
import { Route } from "@pulumi/aws/ec2/route.js";
import { RouteTable } from "@pulumi/aws/ec2/routeTable.js";
import { RouteTableAssociation } from "@pulumi/aws/ec2/routeTableAssociation.js";
import { Subnet } from "@pulumi/aws/ec2/subnet.js";
import { Vpc } from "@pulumi/aws/ec2/vpc.js";
import { VpcEndpoint } from "@pulumi/aws/ec2/vpcEndpoint.js";
import type * as pulumi from "@pulumi/pulumi";
import type { Parent } from "../../resources/children.ts";
import { createChild } from "../children.ts";
import { tags } from "../tags.ts";
import { type ChildName, type EksClusterArgs, computeSubnets } from "./spec.ts";

export interface Network {
  vpcId: pulumi.Output<string>;
  /** Each zone with its private subnet. */
  zones: { zone: string; subnetId: pulumi.Output<string> }[];
  /** The egress resources. Kubernetes nodes need them to join, and controllers to delete what they created. */
  ways: pulumi.Resource[];
}

export function createNetwork(
  parent: Parent<ChildName>,
  { name, region, zones, network }: EksClusterArgs,
  after: pulumi.Resource,
): Network {
  const nameTags = (which?: string) => ({ ...tags, Name: which === undefined ? name : `${name}-${which}` });
  const { id: vpcId } = createChild(
    parent,
    Vpc,
    ["vpc"],
    { region, cidrBlock: network, enableDnsHostnames: true, enableDnsSupport: true, tags: nameTags() },
    { dependsOn: [after] },
  );
  const gateway = createChild(parent, InternetGateway, ["gateway"], { region, vpcId, tags: nameTags() });
  const egressResources: pulumi.Resource[] = [];
  const createRoutes = (which: string, out: Partial<Record<"gatewayId" | "natGatewayId", pulumi.Output<string>>>) => {
    const { id: routeTableId } = createChild(parent, RouteTable, ["routes", which], {
      region,
      vpcId,
      tags: nameTags(which),
    });
    egressResources.push(
      createChild(parent, Route, ["route", which], { region, routeTableId, destinationCidrBlock: "0.0.0.0/0", ...out }),
    );
    return routeTableId;
  };
  const publicRoutes = createRoutes("public", { gatewayId: gateway.id });

  const zoneNetworks = zones.map((zone, index) => {
    const createSubnet = (kind: "public" | "private", routeTableId: pulumi.Output<string>) => {
      const which = `${zone}-${kind}`;
      const { id: subnetId } = createChild(parent, Subnet, ["subnet", which], {
        region,
        vpcId,
        availabilityZone: zone,
        cidrBlock: computeSubnets(network, index)[kind],
        tags: { ...nameTags(which), [`kubernetes.io/role/${kind === "public" ? "elb" : "internal-elb"}`]: "1" },
      });
      egressResources.push(
        createChild(parent, RouteTableAssociation, ["routing", which], { region, subnetId, routeTableId }),
      );
      return subnetId;
    };
    const subnetId = createSubnet("public", publicRoutes);
    const address = createChild(parent, Eip, ["address", zone], { region, domain: "vpc", tags: nameTags(zone) });
    const nat = createChild(
      parent,
      NatGateway,
      ["nat", zone],
      { region, subnetId, allocationId: address.allocationId, tags: nameTags(zone) },
      { dependsOn: [gateway] },
    );
    const routes = createRoutes(zone, { natGatewayId: nat.id });
    return { zone, routes, subnetId: createSubnet("private", routes) };
  });

  // Otherwise backups would go through the NAT gateways, which bill per byte.
  const s3 = createChild(parent, VpcEndpoint, ["s3"], {
    region,
    vpcId,
    serviceName: `com.amazonaws.${region}.s3`,
    vpcEndpointType: "Gateway",
    routeTableIds: zoneNetworks.map(({ routes }) => routes),
    tags: nameTags("s3"),
  });
  return { vpcId, zones: zoneNetworks, ways: [...egressResources, s3] };
}
