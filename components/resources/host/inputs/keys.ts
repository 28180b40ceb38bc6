/** The inputs of the resources in ../keys.ts. */
import * as z from "zod";
import { hostPattern, parseDuration } from "@quorumkit/schema";
import { defineInputs, durationInput } from "./common.ts";

const host = z.string().regex(hostPattern, "must be a host name or an IP address");

/** Changing the number requests new keys; omitting it keeps the current ones. */
const generationInput = z.int().min(1).optional();

/** At most half of the CA's validity. */
const validityInput = durationInput.refine((text) => {
  const length = parseDuration(text);
  return length >= parseDuration("1d") && length <= parseDuration("1825d");
}, "must be between 1d and 1825d");

export const clusterCertificatesInputs = defineInputs({
  /** Used in the certificate names. Changing it creates a new CA. */
  clusterName: z.string().min(1).max(63),
  /** The nodes with their host names and IP addresses. A `server` certificate is not valid for client authentication. */
  nodes: z
    .array(
      z.object({ id: z.string().min(1).max(63), hosts: z.array(host).min(1), use: z.literal("server").optional() }),
    )
    .min(1)
    .refine((nodes) => new Set(nodes.map(({ id }) => id)).size === nodes.length, "must have unique ids"),
  /** Certificate lifetime, from 1d to 1825d. A change applies to certificates issued afterwards. Default: `365d`. */
  validity: validityInput.default("365d"),
  /** Change this number to create a new CA and reissue all certificates. Default: none. */
  generation: generationInput,
  /**
   * The CA key (ECDSA P-256, PEM). Secret. CAs with the same name and key trust each other's certificates. Default:
   * generated.
   */
  authorityKey: z.string().includes("PRIVATE KEY").optional(),
});

export const randomTokenInputs = defineInputs({
  /** Number of letters and digits, from 32 to 512. Changing it generates a new token. Default: 48. */
  length: z.int().min(32).max(512).default(48),
  /** Change this number to generate a new token. Default: none. */
  generation: generationInput,
  /** A token to use instead of generating one, for example to share it between stacks. Secret. Default: none. */
  given: z.string().min(32).optional(),
});
