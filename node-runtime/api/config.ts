/** Routes that show the node's config without secrets, reload it, and reset a section to its defaults. */
import { reloadResponse, configResponse } from "@quorumkit/schema/internal/node-api/node.ts";
import { nodeConfigSchema, toWire, withoutSecrets } from "@quorumkit/schema";
import * as z from "zod";
import { toFileOrList } from "../config/load.ts";
import { getRedactedReloadError, type ReloadResult } from "../config/live-config.ts";
import { ConfigError } from "../config/problems.ts";
import { resetComponent } from "../config/reset.ts";
import { ApiProblem, problemResponses } from "../http/problem.ts";
import type { App, AppDeps } from "./deps.ts";

const tags = ["config"];

export function configRoutes(app: App, deps: AppDeps): void {
  app.get(
    "/api/v1/config",
    {
      schema: {
        tags,
        summary: "Get the effective config",
        response: { 200: configResponse, ...problemResponses(401, 403) },
      },
    },
    async (request) => {
      const isAdmin = await deps.guard.permits(request, "admin");
      return {
        config: visibleConfig(deps, isAdmin),
        checksum: deps.config.checksum,
        generation: deps.config.generation,
        file: deps.configFile === undefined ? null : toFileOrList(deps.configFile),
        last_reload: lastReload(deps, isAdmin),
      };
    },
  );
  app.post(
    "/api/v1/config/reload",
    {
      config: { access: "admin" },
      schema: {
        tags,
        summary: "Reload the config file",
        description:
          "The reload is atomic, and is rejected if an option that is not hot-reloadable has changed. SIGHUP has the same effect.",
        response: { 200: reloadResponse, ...problemResponses(401, 403, 409, 422) },
      },
    },
    async () => toReloadResponse(await deps.config.reload(), deps, requireFile(deps)),
  );
  app.post(
    "/api/v1/config/reset",
    {
      config: { access: "admin", destructive: true },
      schema: {
        tags,
        summary: "Reset a section of the config file to its defaults and reload",
        description:
          "If the reset would require a restart or make the config invalid, it is rejected and nothing is written.",
        body: z.strictObject({
          component: z.string().min(1).max(64).describe("The section to reset, for example fault-tolerance"),
        }),
        response: { 200: reloadResponse, ...problemResponses(400, 401, 403, 409, 422) },
      },
    },
    async ({ body }) => {
      const file = requireOneFile(deps);
      const reset = await resetComponent(file, body.component, { onlyHot: true });
      if (reset.outcome === "unknown") {
        throw new ApiProblem("invalid-request", `body component: ${reset.message}`, {
          members: { components: reset.known },
        });
      }
      if (reset.outcome === "invalid") throw new ConfigError(reset.problems);
      if (reset.outcome === "not-hot") {
        throw new ApiProblem("config-not-hot", reset.message, { members: { changes: reset.changes } });
      }
      return toReloadResponse(await deps.config.reload(), deps, file);
    },
  );
}

/** Returns the config in file format, without secrets. Only admins see users and permissions. */
function visibleConfig({ config }: AppDeps, isAdmin: boolean): Record<string, unknown> {
  const redacted = toWire(nodeConfigSchema, withoutSecrets(nodeConfigSchema, config.current)) as Record<
    string,
    unknown
  >;
  return Object.fromEntries(Object.entries(redacted).filter(([section]) => isAdmin || section !== "security"));
}

function lastReload({ config }: AppDeps, isAdmin: boolean): z.input<typeof configResponse>["last_reload"] {
  const { lastReload: last } = config;
  if (last === null) return null;
  const error = isAdmin ? last.error : getRedactedReloadError(config);
  return { ok: last.ok, at: last.at.toISOString(), ...(error === undefined ? {} : { error }) };
}

function requireFile({ configFile }: AppDeps): string | string[] {
  if (configFile !== undefined) return toFileOrList(configFile);
  throw new ApiProblem("conflict", "this node was started without a config file, so there is nothing to reload");
}

/** With several files, any of them may define the section, and files on a Kubernetes volume are read-only. */
function requireOneFile(deps: AppDeps): string {
  const file = requireFile(deps);
  if (typeof file === "string") return file;
  const detail = `this node's config comes from several files (${file.join(", ")}); edit the section in the file that sets it, then reload`;
  throw new ApiProblem("conflict", detail);
}

function toReloadResponse(result: ReloadResult, deps: AppDeps, file: string | string[]) {
  if (result.outcome === "invalid") throw result.error;
  if (result.outcome === "not-hot") {
    throw new ApiProblem("config-not-hot", result.message, { members: { changes: result.changes } });
  }
  return {
    outcome: result.outcome,
    changes: result.outcome === "applied" ? [...result.changes] : [],
    generation: result.generation,
    checksum: deps.config.checksum,
    file,
  };
}
