/** Options for the deployment targets. None of them is part of a node config. */
import { z } from "zod";
import { host, imageName } from "../kit/address.ts";
import { duration } from "../kit/duration.ts";
import { option, section, targetKinds } from "../kit/option.ts";
import { absolutePath, cidr, port } from "../kit/string-formats.ts";
import { kubernetes } from "./kubernetes.ts";
import { keepData, startTimeout, stopTimeout } from "./target-lifecycle.ts";

const account = () =>
  z
    .string()
    .regex(
      /^[a-z_][a-z0-9_-]{0,31}$/,
      "an account name: up to 32 lower-case letters, digits and _ -, a letter or _ first",
    );

const container = section(
  { title: "Container", description: "One container on a Docker host, through @pulumi/docker." },
  {
    image: option(imageName().default("quorumkit/node:0.1.0"), {
      description: "Image of the node; it has to be on the Docker host or in a registry that the host can reach.",
      apply: "rolling",
    }),
    publishAddress: option(host().default("127.0.0.1"), {
      description:
        "Address of the host on which the node's API is published. Beyond this machine it asks for a credential and speaks TLS, unless security.auth or api.tls says otherwise.",
      apply: "rolling",
    }),
    dockerHost: option(z.string().min(1).default("unix:///var/run/docker.sock"), {
      description: "Docker endpoint, as in DOCKER_HOST.",
      apply: "migrate",
    }),
  },
);

const systemd = section(
  {
    title: "systemd unit",
    description: "A hardened unit on a host that is reached by the system's ssh.",
  },
  {
    host: option(host().default("127.0.0.1"), {
      description: "Host to install on.",
      apply: "migrate",
    }),
    sshPort: option(port().default(22), { description: "Port of its ssh server.", apply: "hot" }),
    sshUser: option(z.string().min(1).default("root"), {
      description: "User to log in as; it must be root or may use sudo without a password.",
      apply: "hot",
    }),
    identityFile: option(absolutePath().optional(), {
      description: "Private key for ssh. Without it ssh decides (agent, ~/.ssh/config).",
      apply: "hot",
      example: "/home/ada/.ssh/id_ed25519",
    }),
    knownHostsFile: option(absolutePath().optional(), {
      description: "Known hosts of ssh. An unknown host key is always refused.",
      apply: "hot",
      example: "/etc/ssh/ssh_known_hosts",
    }),
    serviceUser: option(account().default("quorumkit"), {
      description: "Account that the node runs as; made as a system user where it is missing.",
      apply: "rolling",
    }),
    installDirectory: option(absolutePath().default("/opt/quorumkit"), {
      description: "Where the node runtime is installed on the host.",
      apply: "rolling",
    }),
    nodeBinary: option(absolutePath().optional(), {
      description:
        "Node.js 24 on the host. Without it the Node that runs Pulumi is copied there, which needs a host of the same system and processor.",
      apply: "rolling",
      example: "/usr/bin/node",
    }),
    restartDelay: option(duration({ min: "1s", max: "10m" }).default("5s"), {
      description: "Wait before systemd restarts a failed node (RestartSec).",
      apply: "rolling",
    }),
    memoryMax: option(
      z
        .string()
        .regex(
          /^(?:\d+(?:\.\d+)?[KMGT]?|(?:[1-9]\d?|100)%|infinity)$/,
          "a size as systemd has it, for example 512M, 1.5G, 80% or infinity",
        )
        .default("infinity"),
      {
        description: "Memory limit of the unit (MemoryMax).",
        apply: "rolling",
      },
    ),
  },
);

const singleNode = section(
  { title: "Single node", description: "One node on one machine." },
  {
    runOn: option(z.enum(["process", "container", "systemd"]).default("process"), {
      description: "A process of this machine, a container, or a systemd unit on a host over ssh.",
      apply: "migrate",
      decides: ["single-node"],
    }),
    startTimeout: startTimeout("60s", "the node"),
    stopTimeout: stopTimeout(),
    keepData: keepData("the data directory", ["single-node"]),
    container: container.prefault({}),
    systemd: systemd.prefault({}),
  },
);

const localCluster = section(
  { title: "Local cluster", description: "Several nodes as processes of this machine, for development and tests." },
  {
    portStep: option(z.int().min(1).max(1_000).default(10), {
      description: "Each further node listens on ports that are higher by this much.",
      apply: "migrate",
    }),
    startTimeout: startTimeout("60s", "a node, and then the whole cluster,"),
    stopTimeout: stopTimeout(),
    keepData: keepData("the data directories"),
  },
);

const compose = section(
  {
    title: "Compose",
    description: "A cluster with everything around it as containers of one Docker host.",
  },
  {
    image: option(imageName().default("quorumkit/node:0.1.0"), {
      description: "Image of the node; it has to be on the Docker host or in a registry that the host can reach.",
      apply: "rolling",
    }),
    dockerHost: option(z.string().min(1).default("unix:///var/run/docker.sock"), {
      description: "Docker endpoint, as in DOCKER_HOST; it has to be that of this machine.",
      apply: "migrate",
    }),
    publishAddress: option(host().default("127.0.0.1"), {
      description:
        "Address of the host on which the load balancer is published. 0.0.0.0 is every address: then it asks for a credential and speaks TLS, unless security.auth or load_balancer.tls says otherwise.",
      apply: "rolling",
    }),
    pagesAddress: option(host().optional(), {
      description:
        "Address of the host on which the pages of Prometheus, Alertmanager and Grafana are published. What isn't this machine's own reaches them through the load balancer, with TLS and Grafana's password. Default: publish_address where that is a loopback address, else 127.0.0.1.",
      apply: "rolling",
      example: "0.0.0.0",
    }),
    nodePort: option(port().default(8080), {
      description:
        "Port of the host, on its loopback address alone, for the API of the first node; further nodes have the next ones.",
      apply: "rolling",
    }),
    subnet: option(cidr().optional(), {
      description: "Network of the containers. Docker chooses one where none is given.",
      apply: "migrate",
      example: "172.20.0.0/16",
    }),
    startTimeout: startTimeout("90s", "a node, and then the whole cluster,"),
    stopTimeout: stopTimeout(),
    keepData: keepData("the volumes of the nodes", ["compose"]),
    // Docker rejects a limit above its own, and engines that run in a container may have only 20,000.
    openFiles: option(z.int().min(1_024).max(1_048_576).default(16_384), {
      description: "Files that a node may have open (ulimit nofile).",
      unit: "files",
      apply: "rolling",
    }),
  },
);

export const target = section(
  { title: "Target", description: "Where the cluster runs.", decides: ["kubernetes"] },
  {
    kind: option(z.enum(targetKinds).default("single-node"), {
      description:
        "What `pulumi up` makes: a single node, a cluster of processes or of containers on one machine, or one on Kubernetes.",
      apply: "migrate",
      decides: targetKinds,
    }),
    singleNode: singleNode.prefault({}),
    localCluster: localCluster.prefault({}),
    compose: compose.prefault({}),
    kubernetes: kubernetes.prefault({}),
  },
);
