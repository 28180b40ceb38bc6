/** The inputs of the resources in ../cloud.ts. */
import * as z from "zod";
import { defineInputs } from "./common.ts";

export const fixedOptionsInputs = defineInputs({
  /** The values, keyed by user-facing option name. Adding or removing a key does not count as a change. */
  values: z.record(z.string(), z.string()),
  /** A sentence that explains what to do instead of changing a value. */
  way: z.string(),
});

export const endpointReadyInputs = defineInputs({
  /** The host name or address of the cloud's load balancer. */
  loadBalancer: z.string().min(1),
  /** The URLs that clients use. The first one has the load balancer's scheme and port. */
  urls: z.array(z.url()).min(1),
});
