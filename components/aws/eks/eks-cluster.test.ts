import assert from "node:assert/strict";
import { test } from "node:test";
import * as pulumi from "@pulumi/pulumi";
import { eksLookup } from "../testing/eks-account.ts";
import { expectedTags, getRejection, run, OutputConsumer } from "../testing/pulumi-mocks.ts";
import { EksCluster, type EksClusterArgs } from "./eks-cluster.ts";
import { addonNames, computeSubnets } from "./spec.ts";

const region = "us-west-2";
const zones = ["us-west-2a", "us-west-2b", "us-west-2c"];
const roleArn = (name: string) => `arn:aws:iam::111122223333:role/${name}`;
const access = { deployRoleArn: roleArn("deploy"), emergencyRoleArn: pulumi.output(roleArn("emergency")) };
const args: EksClusterArgs = { name: "prod", region, zones, network: "10.1.0.0/16", access };
const deploy = (changes: Partial<EksClusterArgs> = {}) =>
  run(() => new OutputConsumer(new EksCluster("e", { ...args, ...changes }).kubeconfig), eksLookup());
const inZones = (kind: string) => zones.map((zone) => `e-${zone}-${kind}`);
const { getResource, assertDependsOn, resources, statements } = await deploy();

test("creates the expected resources, each regional one with its region", () => {
  const counts = Object.entries(Object.groupBy(resources, ({ type }) => type.split(":").at(-1) ?? ""));
  assert.deepEqual(Object.fromEntries(counts.map(([type, all]) => [type, all?.length])), {
    EksCluster: 1,
    FixedOptions: 1,
    Taker: 1,
    Vpc: 1,
    InternetGateway: 1,
    VpcEndpoint: 1,
    Subnet: 6,
    RouteTable: 4,
    Route: 4,
    RouteTableAssociation: 6,
    Eip: 3,
    NatGateway: 3,
    Role: 3,
    RolePolicyAttachment: 5,
    Cluster: 1,
    AccessEntry: 2,
    AccessPolicyAssociation: 2,
    SecurityGroup: 1,
    SecurityGroupIngressRule: 1,
    Addon: 5,
    LaunchTemplate: 1,
    NodeGroup: 3,
  });
  for (const { type, name, inputs } of resources) {
    if (/^aws:(?!iam)/.test(type)) assert.equal(inputs["region"], region, name);
  }
});

test("gives each zone its own subnets and NAT gateway, and reaches S3 without NAT", () => {
  assert.partialDeepStrictEqual(getResource("e-vpc").inputs, { cidrBlock: "10.1.0.0/16", enableDnsHostnames: true });
  const ranges = [
    ["10.1.0.0/18", "10.1.192.0/20"],
    ["10.1.64.0/18", "10.1.208.0/20"],
    ["10.1.128.0/18", "10.1.224.0/20"],
  ];
  for (const [index, zone] of zones.entries()) {
    const [inner, outer] = ranges[index] ?? [];
    const subnet = (kind: string, cidrBlock: string | undefined, role: string, routes: string) => {
      const tags = { ...expectedTags, Name: `prod-${zone}-${kind}`, [`kubernetes.io/role/${role}`]: "1" };
      const name = `e-${zone}-${kind}`;
      const inputs = { region, vpcId: "e-vpc-id", availabilityZone: zone, cidrBlock, tags };
      assert.deepEqual(getResource(`${name}-subnet`).inputs, inputs);
      assert.deepEqual(getResource(`${name}-routing`).inputs, {
        region,
        subnetId: `${name}-subnet-id`,
        routeTableId: routes,
      });
    };
    subnet("private", inner, "internal-elb", `e-${zone}-routes-id`);
    subnet("public", outer, "elb", "e-public-routes-id");
    assert.equal(getResource(`e-${zone}-nat`).inputs["subnetId"], `e-${zone}-public-subnet-id`);
    assert.deepEqual(getResource(`e-${zone}-route`).inputs, {
      region,
      routeTableId: `e-${zone}-routes-id`,
      destinationCidrBlock: "0.0.0.0/0",
      natGatewayId: `e-${zone}-nat-id`,
    });
  }
  assert.equal(getResource("e-public-route").inputs["gatewayId"], "e-gateway-id");
  assert.partialDeepStrictEqual(getResource("e-s3").inputs, {
    serviceName: "com.amazonaws.us-west-2.s3",
    vpcEndpointType: "Gateway",
    routeTableIds: inZones("routes-id"),
  });
  assert.deepEqual(computeSubnets("192.168.16.0/20", 2), { private: "192.168.24.0/22", public: "192.168.30.0/24" });
});

test("makes the cluster private and protected, and ignores or rejects changes that would replace it", () => {
  const { inputs, protect, ignoreChanges } = getResource("e-cluster");
  assert.deepEqual(inputs, {
    region,
    name: "prod",
    roleArn: "e-cluster-role-arn",
    vpcConfig: {
      subnetIds: inZones("private-subnet-id"),
      securityGroupIds: ["e-api-group-id"],
      endpointPrivateAccess: true,
      endpointPublicAccess: false,
    },
    accessConfig: { authenticationMode: "API", bootstrapClusterCreatorAdminPermissions: false },
    bootstrapSelfManagedAddons: false,
    deletionProtection: true,
    tags: expectedTags,
  });
  assert.equal(protect, true);
  assert.deepEqual(ignoreChanges, [
    "roleArn",
    "bootstrapSelfManagedAddons",
    "accessConfig.bootstrapClusterCreatorAdminPermissions",
    "kubernetesNetworkConfig",
  ]);
  assert.deepEqual(getResource("e-fixed").inputs["values"], {
    name: "prod",
    region,
    zones: zones.join(", "),
    network: args.network,
    autoMode: "false",
  });
  assertDependsOn("e-vpc", ["e-fixed"]);
});

test("sets the instance type in a launch template, whose new version rolls out zone by zone", () => {
  assert.partialDeepStrictEqual(getResource("e-machines").inputs, {
    instanceType: "m6i.large",
    metadataOptions: { httpTokens: "required", httpPutResponseHopLimit: 1 },
    blockDeviceMappings: [{ ebs: { encrypted: "true" } }],
  });
  for (const [index, zone] of zones.entries()) {
    assert.deepEqual(getResource(`e-${zone}-nodes`).inputs, {
      region,
      clusterName: "prod",
      nodeGroupNamePrefix: `${zone}-`,
      version: "1.35",
      nodeRoleArn: "e-nodes-role-arn",
      subnetIds: [`e-${zone}-private-subnet-id`],
      amiType: "AL2023_x86_64_STANDARD",
      launchTemplate: { id: "e-machines-id", version: "2" },
      scalingConfig: { minSize: 1, desiredSize: 1, maxSize: 1 },
      updateConfig: { maxUnavailable: 1 },
      tags: expectedTags,
    });
    assertDependsOn(`e-${zone}-nodes`, inZones("nodes").slice(0, index));
  }
});

test("attaches the policies that each role needs", () => {
  const attached = resources.filter(({ type }) => type.endsWith(":RolePolicyAttachment"));
  assert.deepEqual(attached.map(({ inputs }) => `${String(inputs["role"])} ${String(inputs["policyArn"])}`).sort(), [
    "e-cluster-role arn:aws:iam::aws:policy/AmazonEKSClusterPolicy",
    "e-nodes-role arn:aws:iam::aws:policy/AmazonEC2ContainerRegistryPullOnly",
    "e-nodes-role arn:aws:iam::aws:policy/AmazonEKSWorkerNodePolicy",
    "e-nodes-role arn:aws:iam::aws:policy/AmazonEKS_CNI_Policy",
    "e-volumes-role arn:aws:iam::aws:policy/AmazonEBSCSIDriverPolicyV2",
  ]);
  for (const [role, service] of Object.entries({ cluster: "eks", nodes: "ec2", volumes: "pods.eks" })) {
    const trusted = [{ Principal: { Service: `${service}.amazonaws.com` } }];
    assert.partialDeepStrictEqual(statements(`e-${role}-role`, "assumeRolePolicy"), trusted);
  }
  assert.deepEqual(getResource("e-aws-ebs-csi-driver-addon").inputs["podIdentityAssociations"], [
    { roleArn: "e-volumes-role-arn", serviceAccount: "ebs-csi-controller-sa" },
  ]);
  for (const purpose of ["deploy", "emergency"]) {
    assert.deepEqual(getResource(`e-${purpose}-access-policy`).inputs, {
      region,
      clusterName: "prod",
      principalArn: roleArn(purpose),
      policyArn: "arn:aws:eks::aws:cluster-access-policy/AmazonEKSClusterAdminPolicy",
      accessScope: { type: "cluster" },
    });
  }
});

test("creates network, cluster, access, core add-ons, node groups, other add-ons and user resources in order", () => {
  const addons = (...names: string[]) => names.map((name) => `e-${name}-addon`);
  const order = [
    ["e-s3", "e-public-route", ...inZones("route"), ...inZones("private-routing"), ...inZones("public-routing")],
    ["e-cluster"],
    ["e-deploy-access-policy", "e-emergency-access-policy"],
    addons("vpc-cni", "kube-proxy", "eks-pod-identity-agent"),
    inZones("nodes"),
    addons("coredns", "aws-ebs-csi-driver"),
    ["taker"],
  ];
  for (const [index, names] of order.entries()) for (const name of names) assertDependsOn(name, order[index - 1] ?? []);
  assertDependsOn(
    "taker",
    resources.filter(({ type }) => type.startsWith("aws:")).map(({ name }) => name),
  );
  assert.partialDeepStrictEqual(JSON.parse(String(getResource("taker").inputs["value"])), {
    clusters: [{ cluster: { server: "https://eks.example", "certificate-authority-data": "ca" } }],
    users: [{ user: { exec: { command: "aws" } } }],
  });
});

test("can allow public access from listed networks and disable deletion protection", async () => {
  const program = await deploy({ publicAccessCidrs: ["203.0.113.0/24"], deletionProtection: false });
  assert.partialDeepStrictEqual(program.getResource("e-cluster"), {
    protect: false,
    inputs: {
      deletionProtection: false,
      vpcConfig: { endpointPublicAccess: true, publicAccessCidrs: ["203.0.113.0/24"] },
    },
  });
});

test("reports invalid args with a fix", async () => {
  const changes = {
    zones: ["us-west-2a", "us-west-2a", "us-east-1c"],
    network: "10.1.0.0/24",
    access: { deployRoleArn: roleArn("one"), emergencyRoleArn: roleArn("one") },
  };
  assert.deepEqual(await getRejection(() => new EksCluster("e", { ...args, ...changes })), [
    "zones: got us-west-2a, us-west-2a, us-east-1c; want three different availability zones in the region, such as us-west-2a",
    "network: got 10.1.0.0/24; want a /16 to /20 CIDR block that starts at its network address, such as 10.1.0.0/16",
    "access.emergencyRoleArn: the emergency role is the role that runs Pulumi, so it cannot help if that role is unavailable; want a different role",
  ]);
  assert.deepEqual(await getRejection(() => new EksCluster("e", { ...args, zones: zones.slice(1) })), [
    "zones: zones must be a list of string with at least 3 items, got a list of 2",
  ]);
});

test("admits the VPC to the private Kubernetes API", () => {
  assert.equal(getResource("e-api-group").inputs["vpcId"], "e-vpc-id");
  assert.deepEqual(getResource("e-api-rule").inputs, {
    region,
    securityGroupId: "e-api-group-id",
    cidrIpv4: "10.1.0.0/16",
    ipProtocol: "tcp",
    fromPort: 443,
    toPort: 443,
    tags: expectedTags,
  });
});

test("requests tokens with the profile and the role of the AWS provider", async (t) => {
  const tokenOptions = async (changes: Partial<EksClusterArgs> = {}) => {
    const { value } = (await deploy(changes)).getResource("taker").inputs;
    const { users } = JSON.parse(String(value)) as { users: [{ user: { exec: { args: string[] } } }] };
    return users[0].user.exec.args.slice(8);
  };
  t.after(() => {
    pulumi.runtime.setAllConfig({});
  });
  assert.deepEqual(await tokenOptions(), []);
  pulumi.runtime.setAllConfig({
    "aws:profile": "prod",
    "aws:assumeRoles": JSON.stringify([{ roleArn: roleArn("deploy") }]),
  });
  assert.deepEqual(await tokenOptions(), ["--profile", "prod", "--role-arn", roleArn("deploy")]);
  assert.deepEqual(await tokenOptions({ credentials: { profile: "other" } }), ["--profile", "other"]);
});

test("updates the add-ons with the cluster, unless their version is set, and the machine image on request", async () => {
  const program = await deploy({ addonVersions: { coredns: "v1.12.0-eksbuild.2" }, machineRelease: "latest" });
  const addons = program.resources.filter(({ type }) => type.endsWith(":Addon"));
  assert.deepEqual(Object.fromEntries(addons.map(({ inputs }) => [inputs["addonName"], inputs["addonVersion"]])), {
    ...Object.fromEntries(addonNames.map((name) => [name, "v1.35.0-eksbuild.1"])),
    coredns: "v1.12.0-eksbuild.2",
  });
  for (const name of inZones("nodes"))
    assert.equal(program.getResource(name).inputs["releaseVersion"], "1.35.0-20260101");
  const pinned = await deploy({ machineRelease: "1.35.0-20251201" });
  assert.equal(pinned.getResource("e-us-west-2a-nodes").inputs["releaseVersion"], "1.35.0-20251201");
});

test("in Auto Mode, creates neither add-ons nor node groups, and makes the creator an administrator", async () => {
  const auto = {
    name: "prod",
    region,
    zones,
    network: args.network,
    autoMode: true,
    adminRoleArns: [roleArn("team/oncall")],
  };
  const program = await run(() => new EksCluster("e", auto), eksLookup());
  assert.deepEqual(
    program.list.filter((line) => /(Addon|NodeGroup|LaunchTemplate|AccessEntry)$/.test(line)),
    ["e-111122223333-oncall-access AccessEntry"],
  );
  assert.partialDeepStrictEqual(program.getResource("e-cluster").inputs, {
    accessConfig: { bootstrapClusterCreatorAdminPermissions: true },
    bootstrapSelfManagedAddons: false,
    computeConfig: { enabled: true, nodePools: ["general-purpose"], nodeRoleArn: "e-nodes-role-arn" },
    kubernetesNetworkConfig: { elasticLoadBalancing: { enabled: true } },
    storageConfig: { blockStorage: { enabled: true } },
  });
  assert.partialDeepStrictEqual(program.statements("e-cluster-role", "assumeRolePolicy"), [
    { Action: ["sts:AssumeRole", "sts:TagSession"] },
  ]);
  // EKS needs the policies to delete its instances and load balancers.
  const policies = ["Cluster", "Compute", "BlockStorage", "LoadBalancing", "Networking", "WorkerNodeMinimal"];
  program.assertDependsOn(
    "e-cluster",
    policies.map((policy) => `e-AmazonEKS${policy}Policy-role-policy`),
  );
});

test("rejects what AWS would reject only after it has created the control plane", async () => {
  const rejection = (changes: Partial<EksClusterArgs>) =>
    getRejection(() => new EksCluster("e", { ...args, ...changes }));
  for (const machineType of ["m7g.large", "c6gn.large", "t4g.small", "im4gn.large", "a1.large"]) {
    assert.deepEqual(await rejection({ machineType }), [
      `machineType: ${machineType} has an Arm CPU, but the machine image is for x86; want an x86 type, such as m6i.large`,
    ]);
  }
  await deploy({ machineType: "g4dn.xlarge" });
  assert.match((await rejection({ version: "1.5" })).join(), /^version: .*a minor version from 1\.31 on/);
  assert.deepEqual(await rejection({ autoMode: true, machinesPerZone: 2 }), [
    "machinesPerZone: in Auto Mode, AWS chooses the instances and add-ons; want no value",
  ]);
});
