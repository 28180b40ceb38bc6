/** The inputs of the resources in ../backup.ts. */
import * as z from "zod";
import { defineInputs, wireMap } from "./common.ts";
import { kubernetesConnectionSchema, kubernetesMemberSchema } from "./kubernetes.ts";
import { sshAccessInputs } from "./ssh.ts";

/** A copy, because the SDKs have a separate type for it. */
const member = kubernetesMemberSchema.extend({});

/** The members' data locations and API addresses. */
export const memberStorageSchema = defineInputs({
  /** The members' node IDs, in the order of the other lists. */
  ids: z.array(z.string()).default([]),
  /** Whether the cluster also has data outside these members: in an external etcd, or in another region. */
  elsewhere: z.boolean().default(false),
  /** The directories of the members' config files, on their hosts. */
  configDirectories: z.array(z.string()).default([]),
  /** Data directories on this host, or on the one that `ssh` names. */
  directories: z.array(z.string()).default([]),
  ssh: z
    .object({
      host: z.string(),
      sshPort: z.int().optional(),
      sshUser: z.string().optional(),
      identityFile: z.string().optional(),
      knownHostsFile: z.string().optional(),
      /** The path of Node.js on that host. */
      node: z.string(),
    })
    .optional(),
  /** The members' hosts, in the order of `directories` and `addresses`, if each has its own. */
  hosts: z.array(z.object({ ...sshAccessInputs })).optional(),
  /** The IDs of the members whose hosts are not contacted. */
  away: z.array(z.string()).optional(),
  docker: z.object({ host: z.string(), volumes: z.array(z.string()) }).optional(),
  kubernetes: z
    .object({
      connection: kubernetesConnectionSchema,
      namespace: z.string(),
      members: z.array(member),
      /** The ConfigMap with the deployment record. */
      record: z.object({ name: z.string(), labels: z.record(z.string(), z.string()) }).optional(),
    })
    .optional(),
  /** URLs of the members' APIs, except on Kubernetes. */
  addresses: z.array(z.string()).default([]),
});

export const bootstrapCheckInputs = defineInputs({
  /** The node config sections that locate the backups, without secrets. */
  config: wireMap,
  /** The secret options of those sections. */
  secretConfig: wireMap.optional(),
  /** The generated backup password. Secret. */
  password: z.string().optional(),
  /** Whether that password is random, so that a new one cannot open existing backups. */
  randomPassword: z.boolean(),
  /** Why the backups cannot be read from the host that runs Pulumi, if they cannot. */
  unreachable: z.string().optional(),
  members: memberStorageSchema,
  /** Directory of the package @quorumkit/node-runtime. Default: the one that the project has installed. */
  runtime: z.string().optional(),
});
