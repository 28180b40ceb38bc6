/** Options for the deployment targets. None of them is part of a node config. */
import * as z from "zod";
import { host, imageName } from "../kit/address.ts";
import { matching } from "../kit/matching.ts";
import { option, section, targetKinds } from "../kit/option.ts";
import { cidr, port } from "../kit/string-formats.ts";
import { hosts } from "./hosts.ts";
import { kubernetes } from "./kubernetes.ts";
import { sshOptions, unitOptions } from "./ssh.ts";
import { keepData, startTimeout, stopTimeout } from "./target-lifecycle.ts";
import { defaultImages } from "./default-images.ts";
import { deletes, hides, locksOut, weakens } from "../kit/impact.ts";
import { assigned, changed } from "../kit/triggers.ts";
import { addressExposed, addressMoved, facingClients } from "./access-triggers.ts";

const container = section(
  { title: "Container", description: "Runs the node as a container on a Docker host, using @pulumi/docker." },
  {
    image: option(imageName().default(defaultImages.node), {
      description:
        "Container image of the node. It must be on the Docker host or in a registry that the host can reach.",
      apply: "rolling",
      impact: "none",
    }),
    publishAddress: option(host().default("127.0.0.1"), {
      description:
        "Host address on which the node's API is published. A non-loopback address enables authentication and TLS, unless security.auth or api.tls overrides that.",
      apply: "rolling",
      impact: [
        locksOut(addressMoved, "clients that use the old address"),
        weakens(addressExposed, "network isolation"),
      ],
    }),
    dockerHost: option(z.string().min(1).default("unix:///var/run/docker.sock"), {
      description: "Docker endpoint, in the format of DOCKER_HOST.",
      apply: "migrate",
      impact: hides(changed, "the data on the old host"),
    }),
  },
);

const systemd = section(
  {
    title: "systemd unit",
    description: "Runs the node as a hardened systemd unit, installed with the system's ssh client.",
  },
  {
    host: option(host().default("127.0.0.1"), {
      description: "Host to install the node on.",
      apply: "migrate",
      impact: hides(changed, "the data on the old host"),
    }),
    ...sshOptions(),
    ...unitOptions(),
  },
);

const singleNode = section(
  { title: "Single node", description: "Deploys one node on one host." },
  {
    runOn: option(z.enum(["process", "container", "systemd"]).default("process"), {
      description:
        "How the node runs: as a local process, as a Docker container, or as a systemd unit that is installed over SSH.",
      apply: "migrate",
      impact: hides(changed, "the data of the old deployment"),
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
  { title: "Local cluster", description: "Runs several nodes as local processes, for development and tests." },
  {
    portStep: option(z.int().min(1).max(1_000).default(10), {
      description: "Offset between the ports of consecutive nodes.",
      apply: "migrate",
      impact: locksOut(changed, "clients that connect to the old ports"),
    }),
    startTimeout: startTimeout("60s", "each node, and then the whole cluster,"),
    stopTimeout: stopTimeout(),
    keepData: keepData("the data directories"),
  },
);

const compose = section(
  {
    title: "Compose",
    description: "Deploys a cluster and its supporting services as containers on one Docker host.",
  },
  {
    image: option(imageName().default(defaultImages.node), {
      description:
        "Container image of the node. It must be on the Docker host or in a registry that the host can reach.",
      apply: "rolling",
      impact: "none",
    }),
    dockerHost: option(z.string().min(1).default("unix:///var/run/docker.sock"), {
      description: "Docker endpoint, in the format of DOCKER_HOST. It must be on the local host.",
      apply: "migrate",
      impact: hides(changed, "the data on the old host"),
    }),
    publishAddress: option(host().default("127.0.0.1"), {
      description:
        "Host address on which the load balancer is published. Use 0.0.0.0 for all interfaces. A non-loopback address enables authentication and TLS, unless security.auth or load_balancer.tls overrides that.",
      apply: "rolling",
      impact: [
        locksOut(addressMoved, "clients that use the old address"),
        weakens(addressExposed, "network isolation"),
      ],
    }),
    pagesAddress: option(host().optional(), {
      description:
        "Host address on which the web UIs of Prometheus, Alertmanager and Grafana are published. On a non-loopback address, they are served through the load balancer, with TLS and Grafana's password. Defaults to publish_address if that is a loopback address, and otherwise to 127.0.0.1.",
      apply: "rolling",
      impact: weakens(addressExposed, "network isolation"),
      example: "0.0.0.0",
    }),
    nodePort: option(port().default(8080), {
      description:
        "Host port for the API of the first node, published only on the loopback address. The other nodes use the following ports.",
      apply: "rolling",
      impact: locksOut(facingClients("api", changed), "clients that connect to the old ports"),
    }),
    subnet: option(cidr().optional(), {
      description: "Subnet of the container network. If unset, Docker chooses one.",
      apply: "migrate",
      impact: "none",
      example: "172.20.0.0/16",
    }),
    startTimeout: startTimeout("90s", "each node, and then the whole cluster,"),
    stopTimeout: stopTimeout(),
    keepData: keepData("the nodes' volumes", ["compose"]),
    // Docker rejects a limit above its own, and engines that run in a container may have only 20,000.
    openFiles: option(z.int().min(1_024).max(1_048_576).default(16_384), {
      description: "Maximum number of open files per node (ulimit nofile).",
      unit: "files",
      apply: "rolling",
      impact: "none",
    }),
  },
);

export const target = section(
  { title: "Target", description: "Where the cluster runs.", decides: ["kubernetes"] },
  {
    kind: option(z.enum(targetKinds).default("single-node"), {
      description:
        "Deployment target: a single node, a cluster of local processes, a cluster of containers on one Docker host, a cluster on Kubernetes, or a cluster on Linux hosts with systemd.",
      apply: "migrate",
      impact: hides(changed, "the data of the old deployment"),
      decides: targetKinds,
    }),
    acceptDataLoss: option(matching(/^data-[0-9a-z]+$/, "the data ID that the refusal names").optional(), {
      description:
        "Gives up data that is missing, so that the cluster starts with what it finds: empty, with other data, or from a leftover restore. Set it to the ID that the refusal names. It works once, because the data then gets a new ID.",
      apply: "hot",
      impact: deletes(assigned, "the record of the missing data, which is then lost"),
      example: "data-9f2c41d07a3b",
    }),
    takeOver: option(matching(/^owner-[0-9a-f]+$/, "the owner ID that the refusal names").optional(), {
      description:
        "Adopts a cluster that a different Pulumi state has deployed, and replaces its generated CA, tokens, API keys and backup password. Set it to the ID that the refusal names. It works once.",
      apply: "hot",
      impact: locksOut(assigned, "clients that use the generated keys or trust the generated CA"),
      example: "owner-5be0c7a1d342",
    }),
    singleNode: singleNode.prefault({}),
    localCluster: localCluster.prefault({}),
    compose: compose.prefault({}),
    kubernetes: kubernetes.prefault({}),
    hosts: hosts.prefault({}),
  },
);
