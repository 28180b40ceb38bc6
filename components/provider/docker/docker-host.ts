/**
 * `quorumkit:docker:DockerHost`: the Docker host that a cluster runs on. Checks for known problems before anything is
 * created, including in previews, and pulls the images.
 */
import { accessSync, constants } from "node:fs";
import * as z from "zod";
import { shellQuote } from "@quorumkit/schema";
import { dockerHostInputs } from "../../resources/host/inputs/docker.ts";
import { Claims } from "../core/ownership.ts";
import type { CheckFailure, Context, Handler, Properties } from "../core/handler.ts";
import { pickPreviousInputs, readInputs } from "../core/inputs.ts";
import { createHandler } from "../core/create-handler.ts";
import { type Engine, type ExistingContainer, stackLabel } from "./engine.ts";
import { getComponentUrn, describeMovedComponent, findCreatorComponent } from "./moved-component.ts";
import { rejectMigrations } from "./migrations.ts";
import { portsConflict, findPortProblem, type RequestedPort } from "./port-check.ts";
import { findOutdatedPlugin, findEndpointMismatch, isSameEndpoint, defaultEndpoint } from "./provider-endpoint.ts";

/** The suffix of a preview line about an image that will only be pulled during the update. */
export const pullNoteSuffix = "is not on the Docker host and will be pulled";

const inputSchema = dockerHostInputs.extend({
  /** IDs of the images on the host, by name. Computed by the provider, since a program cannot know them. */
  imageIds: z.record(z.string(), z.string()).optional(),
});

type Inputs = z.output<typeof inputSchema>;

/** Creates the handler for one provider run. `env` is the environment that Pulumi's Docker provider also has. */
export function dockerHost(engine: Engine, env: NodeJS.ProcessEnv): Handler {
  const claims = new Claims();
  const runPreflightChecks = async (
    context: Context,
    olds: Properties | undefined,
    news: Properties,
  ): Promise<CheckFailure[]> => {
    const { data: inputs } = inputSchema.safeParse(news);
    // Nothing can be checked while some inputs are unknown; the update checks again.
    if (inputs === undefined) return [];
    for (const name of getContainerNames(inputs)) {
      const reason = claims.claimOrExplain(`${inputs.dockerHost} ${name}`, context.urn, `container ${name}`);
      if (reason !== undefined) return [{ property: "", reason }];
    }
    const other = await findEndpointMismatch(engine, inputs, env);
    if (other !== undefined) return [{ property: "", reason: other }];
    const cliEndpoint = inputs.dockerHost === defaultEndpoint ? await engine.endpoint() : undefined;
    const otherEndpoint =
      cliEndpoint === undefined || isSameEndpoint(cliEndpoint, defaultEndpoint) ? undefined : cliEndpoint;
    const connectionError = await engine.checkConnection(inputs.dockerHost);
    if (connectionError !== undefined)
      return [{ property: "dockerHost", reason: describeConnectionError(inputs, connectionError, otherEndpoint) }];
    const tooOld = await findOutdatedPlugin(engine, inputs.dockerHost, env);
    if (tooOld !== undefined) await context.log("warning", tooOld);
    if (context.recorded !== true && otherEndpoint !== undefined) {
      const fix = `set ${inputs.option} to ${otherEndpoint} to run the containers there`;
      await context.log(
        "warning",
        `your Docker CLI uses ${otherEndpoint}, but this stack uses ${defaultEndpoint}: ${fix}`,
      );
    }
    const existing = await engine.containers(inputs.dockerHost);
    const recorded = readInputs(inputSchema.partial(), olds ?? {});
    const migrationFailures = await rejectMigrations(engine, recorded, inputs, existing);
    if (migrationFailures.length > 0) return migrationFailures;
    const moved =
      context.recorded === true ? undefined : await findMovedComponent(getComponentUrn(context.urn), existing, inputs);
    if (moved !== undefined) return [{ property: "", reason: moved }];
    const names = inputs.containers.flatMap(({ name }, index): CheckFailure[] => {
      const other = existing.find((container) => container.name === name);
      if (other === undefined || other.labels[stackLabel] === inputs.stack) return [];
      const reason =
        `a container named ${name} already exists on ${inputs.dockerHost}, and ${describeOwner(other.labels[stackLabel])}. ` +
        `Remove it (docker rm --force ${name}), rename it (docker rename), or use a different stack name`;
      return [{ property: `containers[${index}]`, reason }];
    });
    const paths = inputs.hostPaths.flatMap((wanted, index): CheckFailure[] => {
      const reason = findPathProblem(wanted);
      return reason === undefined ? [] : [{ property: `hostPaths[${index}]`, reason }];
    });
    const ports: CheckFailure[] = [];
    for (const [index, wanted] of inputs.ports.entries()) {
      const reason = await findPortProblem(wanted, existing, inputs);
      if (reason !== undefined) ports.push({ property: `ports[${index}]`, reason });
    }
    return [...names, ...ports, ...findDuplicatePorts(inputs.ports), ...paths];
  };

  const getImageIds = async ({ dockerHost: host, images }: Inputs): Promise<Record<string, string>> => {
    const found = images.map(async ({ name }) => [name, await engine.imageId(host, name)] as const);
    return Object.fromEntries(
      (await Promise.all(found)).filter((entry): entry is [string, string] => entry[1] !== undefined),
    );
  };

  const pullMissingImages = async (context: Context, inputs: Inputs): Promise<Properties> => {
    const present = await getImageIds(inputs);
    const missing = inputs.images.filter(({ name }) => present[name] === undefined);
    const failures = await Promise.all(
      missing.map(async ({ name, option }) => {
        const reason = await engine.pull(inputs.dockerHost, name);
        if (reason === undefined) await context.log("info", `pulled ${name}`);
        return reason === undefined ? undefined : describeMissingImage(inputs.dockerHost, name, option, reason);
      }),
    );
    const problems = failures.filter((failure) => failure !== undefined);
    if (problems.length > 0) throw new Error(problems.join("\n"));
    return { ...inputs, imageIds: missing.length === 0 ? present : await getImageIds(inputs) };
  };

  return createHandler(inputSchema, {
    replacing: ["dockerHost"],
    getId: (inputs) => inputs.dockerHost,
    checkLive: runPreflightChecks,
    completeInputs: (_context, olds) => pickPreviousInputs(olds, "imageIds"),

    async completeInputsLive({ log }, _olds, news) {
      const parsed = inputSchema.safeParse(news);
      if (!parsed.success) return {};
      const imageIds = await getImageIds(parsed.data);
      for (const { name, option } of parsed.data.images) {
        if (imageIds[name] !== undefined) continue;
        await log("info", `${option}: ${name} ${pullNoteSuffix}`);
      }
      return { imageIds };
    },

    diffLive(_context, { old, inputs }) {
      const { imageIds: before = {} } = inputSchema.partial().parse(old);
      const notes = Object.entries(inputs.imageIds ?? {})
        .filter(([name, id]) => before[name] !== undefined && before[name] !== id)
        .map(([name]) => `${name} was rebuilt or pulled again: containers that use the old image will be replaced`);
      return { notes };
    },

    update: pullMissingImages,
  });
}

/**
 * Explains why a component that is new to the state cannot be created: its containers belong to another component or to a
 * lost state.
 */
async function findMovedComponent(
  component: string,
  existing: readonly ExistingContainer[],
  { stack, containers, loneNode }: Inputs,
): Promise<string | undefined> {
  const own = existing.filter(
    ({ name, labels }) => labels[stackLabel] === stack && containers.some((container) => container.name === name),
  );
  const singleNodeContainers = existing.filter(
    ({ name, labels }) => name === loneNode && labels["quorumkit.node"] !== undefined,
  );
  const [first] = [...own, ...singleNodeContainers];
  if (first === undefined) return undefined;
  const creator = await findCreatorComponent(first);
  if (creator === component || (creator === undefined && own.length === 0)) return undefined;
  return describeMovedComponent(
    [...own, ...singleNodeContainers].map(({ name }) => name),
    component,
    creator,
  );
}

function getContainerNames({ containers, loneNode }: Inputs): string[] {
  const names = containers.map(({ name }) => name);
  return [...names, ...(loneNode === undefined ? [] : [loneNode])];
}

/** `otherEndpoint` is the endpoint of this user's docker command, if it differs. */
function describeConnectionError(
  { dockerHost: host, option }: Inputs,
  connectionError: string,
  otherEndpoint: string | undefined,
): string {
  const remedy = /permission denied/i.test(connectionError)
    ? "This user cannot access Docker: run as root, or add the user to the docker group and log in again"
    : `Start Docker (systemctl start docker), or set ${option} to ${otherEndpoint ?? "the endpoint of a running Docker daemon (docker context ls)"}`;
  return `${option}: cannot connect to Docker at ${host}: ${connectionError.replace(/[^.?!]$/, "$&.")} ${remedy}`;
}

export function findPathProblem({ path, container, copied }: Inputs["hostPaths"][number]): string | undefined {
  try {
    accessSync(path, copied === true ? constants.R_OK : constants.F_OK);
    return undefined;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    const needs = `but container ${container} needs ${copied === true ? "a copy of it" : "it"}`;
    return code === "EACCES" && copied === true
      ? `${path} is not readable by the user that runs Pulumi (uid ${process.getuid?.() ?? "unknown"}), ${needs}. Give this user read access, or run pulumi up as root`
      : `${path} does not exist on this host, ${needs}. Create it, or change the option that refers to it`;
  }
}

function describeOwner(stack: string | undefined): string {
  return stack === undefined ? "it was not created by quorumkit" : `it belongs to the stack ${stack}`;
}

function describeMissingImage(host: string, name: string, option: string, reason: string): string {
  const engine = host === defaultEndpoint ? "" : `DOCKER_HOST=${shellQuote(host)} `;
  const remedy = /^quorumkit\/(node|load-balancer):/.test(name)
    ? `Build it on that host: ${engine}npx quorumkit images`
    : "Build or load it on that host (docker build, docker load)";
  return (
    `${option}: the image ${name} is not on ${host} and cannot be pulled: ${reason}. Nothing was changed. ` +
    `${remedy}, or set ${option} to an image that can be pulled`
  );
}

function findDuplicatePorts(ports: readonly RequestedPort[]): CheckFailure[] {
  return ports.flatMap((later, index): CheckFailure[] => {
    const earlier = ports.slice(0, index).find((other) => portsConflict(other, later));
    if (earlier === undefined) return [];
    const reason = `${later.option}: port ${later.port} on ${later.address} is also used by ${earlier.container} (${earlier.option}). Set one of the two options to a different port`;
    return [{ property: `ports[${index}]`, reason }];
  });
}
