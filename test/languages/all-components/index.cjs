/** The program of __main__.py, with the classes. */
const docker = require("@pulumi/docker");
const kubernetes = require("@pulumi/kubernetes");
const pulumi = require("@pulumi/pulumi");
const quorumkit = require("quorumkit");

const unknown = pulumi.unsecret(new quorumkit.RandomToken("unknown", {}).token);
const team = new pulumi.ComponentResource("example:index:Team", "team");
const system = "coordinator";
const port = Number(process.env.FIRST_PORT);

const single = new quorumkit.SingleNode(
  "single",
  {
    name: "single",
    system,
    api: { port: port + 5 },
    monitoring: { metricsPort: port + 6 },
    security: { adminToken: "plain-admin-token-0123456789abcdef" },
    storage: { dataDir: pulumi.secret("/tmp/all-components/secret-directory") },
    network: { sendBufferSize: "1MB" },
  },
  { parent: team, protect: true },
);
new quorumkit.LocalCluster(
  "local",
  {
    name: "local",
    system,
    members: 3,
    target: { kind: "local-cluster" },
    api: { port },
    monitoring: { metricsPort: port + 1 },
    p2p: { listenAddr: `/ip4/127.0.0.1/tcp/${port + 2}` },
    consensus: { clientPort: port + 3, peerPort: port + 4 },
  },
  { dependsOn: [team] },
);
new quorumkit.ComposeCluster(
  "compose",
  { name: "compose", system, target: { kind: "compose", compose: { dockerHost: unknown } } },
  { providers: [new docker.Provider("own", { host: unknown })] },
);
new quorumkit.HostCluster("hosts", {
  name: "hosts",
  system,
  target: {
    kind: "hosts",
    hosts: { sshUser: "deploy", list: [{ name: "a", address: unknown, roles: ["member", "load-balancer"] }] },
  },
});
new quorumkit.KubernetesCluster(
  "kubernetes",
  {
    name: "orders",
    system,
    members: 3,
    target: { kind: "kubernetes", kubernetes: { kubeconfig: unknown, labels: { cost_center: "a", teamName: "b" } } },
    overrides: { nodes: { merge: { metadata: { annotations: { owned_by: "c", pagedTeam: "d" } } } } },
  },
  { providers: [new kubernetes.Provider("own", { kubeconfig: unknown })] },
);

exports.dataDirectory = single.dataDirectory;
