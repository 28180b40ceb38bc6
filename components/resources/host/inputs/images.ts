/** The inputs of the resources in ../images.ts. */
import * as z from "zod";
import { defineInputs } from "./common.ts";

const architecture = z.enum(["amd64", "arm64"]);

export const pushedImagesInputs = defineInputs({
  /**
   * The registry's host and an optional repository prefix, for example `ghcr.io/acme/quorumkit`. The images go to the
   * repositories `<registry>/node` and `<registry>/load-balancer`.
   */
  registry: z.string().min(1),
  /** The user for the registry. Secret. Default: Docker's own credentials, as stored by `docker login`. */
  username: z.string().min(1).optional(),
  /** The password or token of `username`. Secret. A new value does not cause a push. */
  password: z.string().min(1).optional(),
  /** The CPU architecture of the hosts that run the images. A host that builds them must have it too. Default: `amd64`. */
  architecture: architecture.default("amd64"),
});

export const imagePreflightInputs = defineInputs({
  /** The CPU architecture of the hosts that run the images. */
  architecture,
});
