/**
 * Inputs that several resources share. Each schema in this folder validates a resource's inputs in the provider, and gives its
 * class the type of its args. The provider imports these files, so they must not load Pulumi's SDK.
 */
import * as z from "zod";
import { durationPattern } from "@quorumkit/schema/internal/kit/duration.ts";

/** The same as `z.object`, whose mapped type would drop the fields' comments from the published declarations. */
export function defineInputs<Shape extends z.ZodRawShape>(shape: Shape): z.ZodObject<Shape> {
  return z.strictObject(shape).strip();
}

export const durationInput = z.string().regex(durationPattern, "must be a duration, for example 30s");

export const absolutePathInput = z.string().startsWith("/", "must be an absolute path");

export const wireMap = z.record(z.string(), z.unknown());

export const joinTokenInputs = {
  /** The shared join token. It signs requests to the nodes and is never sent. */
  joinToken: z.string().min(1),
};

export const ownerInputs = {
  /**
   * The container user that owns the files, if root writes them. If unset, that user can still read them, and the parent
   * directory is closed to other users of this host.
   */
  owner: z.object({ uid: z.int(), gid: z.int() }).optional(),
};

const copyName = z.string().regex(/^\w[\w.-]*$/, "must be a plain file name");

/** Source paths, keyed by the name of the copy. */
export const copiesInput = z.record(copyName, absolutePathInput).optional();
