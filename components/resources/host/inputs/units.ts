/** The inputs of the resources in ../units.ts. */
import * as z from "zod";
import { absolutePathInput, defineInputs, durationInput } from "./common.ts";
import { awayInput, installInputs, serviceUserInput, settingsInput, sshInputs } from "./ssh.ts";

const unitNameInput = z.string().regex(/^[a-z0-9][a-z0-9._-]{0,199}$/, "must be lower-case letters, digits and . _ -");

const relativePath = z.string().regex(/^\w[\w.-]*(?:\/\w[\w.-]*)*$/, "must be a relative path of plain names");

export const serviceUnitInputs = defineInputs({
  ...sshInputs,
  ...awayInput,
  ...installInputs,
  /** Name of the cluster that the service belongs to. */
  cluster: z.string().min(1),
  /** The unit is `quorumkit-NAME.service`, and its files are in `/etc/quorumkit/NAME`. */
  name: unitNameInput,
  /** The user that the service runs as, created if missing. */
  serviceUser: serviceUserInput,
  /** One of `programs`, `quorumkit-node`, or an absolute path on the host. */
  program: z.string().min(1),
  /** The program's arguments. */
  args: z.array(z.string()).default([]),
  /** A command that receives the program and its arguments, and runs them. */
  entryPoint: z.array(z.string()).default([]),
  /** Environment variables. They must not be secret, because every user of the host can read them. */
  environment: z.record(z.string(), z.string()).default({}),
  /** File contents by relative path. */
  files: z.record(relativePath, z.string()),
  /** The files with secrets, in the same format. Secret. */
  secretFiles: z.record(relativePath, z.string()).default({}),
  /** Whether `systemctl reload` applies changed files. Otherwise they restart the service. */
  reloads: z.boolean().default(false),
  /** The URL of the load balancer's metrics, which show whether it has accepted a reload. */
  reloadMetrics: z.url().optional(),
  /** An HTTP URL that returns 200, or a shell command that succeeds, if the service is healthy. */
  healthCheck: z.string().min(1),
  /** The only directory that it can write to. */
  dataDirectory: absolutePathInput.optional(),
  /** Keeps that directory on destroy. Default: true. */
  keepData: z.boolean().default(true),
  /** systemd settings that replace or add to those of the hardened unit. */
  settings: settingsInput,
  /** How long to wait until the service is healthy. Default: `60s`. */
  startTimeout: durationInput.default("60s"),
  /** Grace period before the service is killed. Default: `30s`. */
  stopTimeout: durationInput.default("30s"),
  /** Local directory of the package @quorumkit/node-runtime. Default: the one that the project has installed. */
  runtime: absolutePathInput.optional(),
});

export const preflightHostSchema = defineInputs({
  ...sshInputs,
  ...awayInput,
  ...installInputs,
  /** Name of the host in the cluster. */
  name: z.string(),
  /** Its member, if it has one. */
  member: z.object({ id: z.string(), dataDirectory: z.string() }).optional(),
  /** The names of the cluster's units on it, which may already use the ports. */
  units: z.array(z.string()),
  /** The IP address that those units bind to, which one of its interfaces must have. */
  listenAddress: z.string().optional(),
  /** The ports that those units need, each with the option that sets it. */
  ports: z.array(z.object({ port: z.int(), udp: z.boolean(), option: z.string() })),
  /** The TCP ports at which the other members must reach its member. */
  peerPorts: z.array(z.int()).default([]),
  /** The oldest glibc that its node runs with, if that is newer than what Node.js needs. */
  minimumGlibc: z.string().optional(),
  /** The directories that the units store data in. */
  dataDirectories: z.array(z.string()),
  /** The files that must exist on it. */
  requires: z.array(z.string()),
});

export const hostPreflightInputs = defineInputs({
  /** Name of the cluster. It identifies the resource. */
  cluster: z.string().min(1),
  /** All hosts of the cluster. */
  hosts: z.array(preflightHostSchema).min(1),
  /** Whether members without data restore a backup. */
  restores: z.boolean(),
  /** The directory that all members write backups to. */
  backupDirectory: z.string().optional(),
  /** The directories that all members copy backups to. */
  copyDirectories: z.array(z.string()).optional(),
  /** The directory that members without data restore from. */
  restoreDirectory: z.string().optional(),
  /** The user that the members run as. Default: `quorumkit`. */
  serviceUser: serviceUserInput.default("quorumkit"),
});

export const balancerTrustInputs = defineInputs({
  /** The hosts of the load balancers. */
  hosts: z.array(z.object({ ...sshInputs })),
  /** The name of their units. */
  name: unitNameInput,
  /** The user that they run as. */
  serviceUser: serviceUserInput,
  /** The CA certificate to trust, in PEM format. */
  caCertificate: z.string(),
});
