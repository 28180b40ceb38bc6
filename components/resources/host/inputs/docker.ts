/** The inputs of the resources in ../docker.ts. */
import * as z from "zod";
import { absolutePathInput, copiesInput, defineInputs, durationInput, ownerInputs } from "./common.ts";

export const dockerHostInputs = defineInputs({
  /** Docker endpoint, as in DOCKER_HOST. It identifies the resource. */
  dockerHost: z.string().min(1),
  /** The option (snake_case) that sets it, for error messages: `target.compose.docker_host`. */
  option: z.string(),
  /** `<project>/<stack>`. Containers with this value in the label `quorumkit.stack` belong to the cluster. */
  stack: z.string(),
  /** The required images, and the options that set them. */
  images: z.array(z.object({ name: z.string().min(1), option: z.string() })),
  /** The host ports that containers will publish, and the options that set them. */
  ports: z.array(
    z.object({ address: z.string(), port: z.int().min(1).max(65_535), option: z.string(), container: z.string() }),
  ),
  /** The planned container names. */
  containers: z.array(z.object({ name: z.string() })),
  /** Host files and directories that containers will mount, some as copies. Default: none. */
  hostPaths: z.array(z.object({ path: z.string(), container: z.string(), copied: z.boolean().optional() })).default([]),
  /** Name of the cluster. It cannot change while the containers exist. */
  cluster: z.string().optional(),
  /** The network's subnet, which cannot change either. Default: chosen by Docker. */
  subnet: z.string().optional(),
  /** The Docker provider, if the program supplies one. Default: a provider created for `dockerHost`. */
  provider: z.object({ host: z.string().optional() }).optional(),
  /** That provider's context, which takes precedence over its host. */
  providerContext: z.string().optional(),
  /** Container name of a single node. Unlike `containers`, it may exist before this resource does. */
  loneNode: z.string().optional(),
});

export type DockerHostInputs = z.output<typeof dockerHostInputs>;

const fileName = z
  .string()
  .regex(
    /^[A-Za-z0-9_][A-Za-z0-9._-]{0,99}(?:\/[A-Za-z0-9_][A-Za-z0-9._-]{0,99}){0,4}$/,
    "must be a relative file path of letters, digits, dots and hyphens",
  );

const fileContents = z.record(fileName, z.string());

const serviceReloadSchema = z.discriminatedUnion("kind", [
  z.object({ kind: z.literal("signal"), signal: z.literal("SIGHUP") }),
  z.object({ kind: z.literal("watches") }),
]);

export const serviceFilesInputs = defineInputs({
  /** Absolute host path that is mounted into the container. It identifies the resource. */
  directory: absolutePathInput,
  /** File contents by name. A name may include folders. */
  files: fileContents,
  /** Like `files`, for secret contents. */
  secretFiles: fileContents.optional(),
  /**
   * Host files that the container reads, keyed by the names of their copies in `<directory>.copies`. If a file changes, the
   * next update rewrites its copy in place and notifies the container.
   */
  copies: copiesInput,
  ...ownerInputs,
  /** Name of the container that reads them. */
  container: z.string().min(1),
  /** Docker endpoint, as in DOCKER_HOST. */
  dockerHost: z.string().min(1),
  /** How a running container reloads changed files. If unset, `checksum` replaces the container instead. */
  reload: serviceReloadSchema.optional(),
});

export const serviceReadyInputs = defineInputs({
  /** Name of the container. It identifies the resource. */
  container: z.string().min(1),
  /** Id of the container. A new id triggers a new wait. */
  containerId: z.string(),
  /** Docker endpoint, as in DOCKER_HOST. */
  dockerHost: z.string().min(1),
  /** How long to wait. Default: `90s`. */
  startTimeout: durationInput.default("90s"),
});
