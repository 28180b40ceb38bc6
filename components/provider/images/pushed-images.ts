/** `quorumkit:images:PushedImages`: the node and load balancer images of this version of the kit, in a registry. */
import * as z from "zod";
import { imagePreflightInputs, pushedImagesInputs } from "../../resources/host/inputs/images.ts";
import type { CheckFailure, Context, Handler, Properties } from "../core/handler.ts";
import { checkInputs } from "../core/inputs.ts";
import { createHandler } from "../core/create-handler.ts";

const inputSchema = pushedImagesInputs.extend({
  /** Identifies what the images are built from. Computed by the provider and recorded. */
  revision: z.string().optional(),
});

/** The toolchain's functions. Replaceable in tests. */
export interface ImageTools {
  /** These two throw an error that names the fix. */
  checkRegistryName: (name: string) => void;
  checkBuilder: (architecture: "amd64" | "arm64") => Promise<void>;
  getRevision: () => Promise<string>;
  publish: (
    inputs: z.output<typeof inputSchema>,
    log: Context["log"],
  ) => Promise<{ node: string; loadBalancer: string }>;
}

/** `load` is called on demand, because most provider runs push no image. */
export function pushedImages(load: () => Promise<ImageTools>): Handler {
  let revision: Promise<string> | undefined;
  const getRevision = () => (revision ??= load().then((tools) => tools.getRevision()));

  const checkArguments = async ({ unknowns }: Context, _olds: unknown, news: Properties): Promise<CheckFailure[]> => {
    const failures = checkInputs(inputSchema, news);
    if (failures.length > 0) return failures;
    const isSet = (name: string) => news[name] !== undefined || unknowns?.has(name) === true;
    if (isSet("username") !== isSet("password")) {
      const reason = "username and password belong together. Fix: set both, or neither to use Docker's own credentials";
      return [{ property: "credentials", reason }];
    }
    const { registry } = news;
    const tools = await load();
    return typeof registry === "string"
      ? toFailures(() => {
          tools.checkRegistryName(registry);
        })
      : [];
  };
  return createHandler(inputSchema, {
    secrets: ["username", "password"],
    outputs: ["node", "loadBalancer"],
    // The credentials are not diffed: they do not affect the images, and ECR issues a new password for every update.
    isCompared: (name) => name !== "username" && name !== "password",
    getId: () => "images",
    check: checkArguments,
    completeInputs: async () => ({ revision: await getRevision() }),
    diff: (_context, { changes }) => ({ notes: changes.length > 0 ? ["pushes the images of this version"] : [] }),

    async checkLive({ unknowns }, olds, news) {
      if (unknowns?.has("architecture")) return [];
      const architecture = inputSchema.shape.architecture.parse(news["architecture"]);
      // Any host may update a stack whose images are current. Otherwise, the preview already fails.
      const isCurrent =
        olds !== undefined &&
        olds["revision"] === (await getRevision()) &&
        architecture === inputSchema.shape.architecture.parse(olds["architecture"]) &&
        olds["registry"] === (news["registry"] ?? olds["registry"]);
      return isCurrent ? [] : toFailures(async () => (await load()).checkBuilder(architecture));
    },

    async update({ log }, inputs) {
      const references = await (await load()).publish(inputs, log);
      return { registry: inputs.registry, architecture: inputs.architecture, revision: inputs.revision, ...references };
    },
  });
}

/**
 * `quorumkit:images:ImagePreflight`. PushedImages is checked only once its repositories exist. This runs its check of the
 * host in a stack's first update, before anything is created.
 */
export function imagePreflight(load: () => Promise<ImageTools>): Handler {
  return createHandler(imagePreflightInputs, {
    getId: () => "preflight",
    checkLive(_context, olds, news) {
      const architecture = inputSchema.shape.architecture.parse(news["architecture"]);
      return olds === undefined ? toFailures(async () => (await load()).checkBuilder(architecture)) : [];
    },
  });
}

async function toFailures(check: () => void | Promise<void>): Promise<CheckFailure[]> {
  try {
    await check();
    return [];
  } catch (error) {
    return [{ property: "images", reason: (error as Error).message }];
  }
}
