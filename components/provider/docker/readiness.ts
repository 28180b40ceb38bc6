/** The handler of the resources that wait for a container, and detect when it is no longer ready. */
import type { z } from "zod";
import { createHandler, type ResourceDefinition } from "../core/create-handler.ts";
import type { Context, Handler } from "../core/handler.ts";

/** Ends a preview line about a container that is not ready. */
export const waitNote = "the update will start it if it is stopped, and wait for it";

interface ReadinessCheck<Inputs> extends Pick<ResourceDefinition<Inputs>, "isCompared" | "create" | "update"> {
  /** Returns a preview line for each reason to wait again. */
  listProblems: (context: Context, inputs: Inputs) => Promise<string[]>;
  /** Returns the `status` output, or undefined if the container does not exist. */
  readStatus: (inputs: Inputs) => Promise<string | undefined>;
}

export function createReadinessHandler<Schema extends z.ZodObject<{ container: z.ZodString }>>(
  schema: Schema,
  { listProblems, readStatus, ...steps }: ReadinessCheck<z.output<Schema>>,
): Handler {
  return createHandler(schema, {
    ...steps,
    replacing: ["container"],
    outputs: ["status"],
    getId: ({ container }) => container,

    async diffLive(context, { inputs, changes }) {
      const notes = changes.length > 0 ? [] : await listProblems(context, inputs);
      return notes.length === 0 ? {} : { notes, drift: "status" };
    },

    async read(_context, _id, old) {
      const { data: inputs } = schema.safeParse(old);
      if (inputs === undefined) return undefined;
      const status = await readStatus(inputs);
      return status === undefined ? undefined : { inputs, state: { ...inputs, status } };
    },
  });
}
