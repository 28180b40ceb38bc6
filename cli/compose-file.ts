/** `quorumkit compose-file`: writes a stack file's cluster as a Compose file or a Docker Swarm stack. */
import { stat } from "node:fs/promises";
import { join, resolve } from "node:path";
import { shellQuote, writeYaml } from "@quorumkit/schema";
import {
  composeFile,
  labelCommands,
  neededCores,
  swarmProblems,
  swarmStack,
  unpublishedPorts,
  updateCommands,
} from "@quorumkit/components/internal/targets/compose/file/index.ts";
import { planCompose, type ComposePlan } from "@quorumkit/components/internal/targets/compose/spec.ts";
import { backupPassword } from "@quorumkit/components/internal/plan/backups.ts";
import { getServiceListeners, describeExposure } from "@quorumkit/components/internal/plan/access.ts";
import { adminToken, balancerSubject, clientNames } from "@quorumkit/components/internal/plan/credentials.ts";
import { joinSecrets } from "@quorumkit/components/internal/plan/secrets.ts";
import { balancerName, type ServicePlan } from "@quorumkit/components/internal/plan/service.ts";
import { webUiUsers, formatWebUiUsers } from "@quorumkit/components/internal/services/load-balancer/web-uis.ts";
import { ensureMaterials, ensureNameKey, type RequiredMaterials } from "./materials.ts";
import { type OutputDirectory, claimDirectory, writeDirectory } from "./output-directory.ts";
import { openPlainStack } from "./stack.ts";
import { block, type CliContext } from "./options.ts";

/** The result of a run, as `--json` prints it. */
interface Report {
  directory: string;
  main: string;
  files: { path: string; secret: boolean }[];
  /** Shell commands. */
  commands: { start: string; update: string[]; stop: string };
  /** Manual steps required before the first start. */
  before: string[];
  notes: string[];
}

export interface ComposeFileOptions {
  stack: string;
  output: string;
  swarm: boolean;
  json: boolean;
}

export async function composeFileCommand(options: ComposeFileOptions, context: CliContext): Promise<void> {
  const report = await write(options, context);
  context.print(options.json ? `${JSON.stringify(report, null, 2)}\n` : formatReport(report));
}

async function write({ stack, output, swarm }: ComposeFileOptions, context: CliContext): Promise<Report> {
  const { path: stackPath, cluster, overrides, accept, warnOf } = await openPlainStack(stack, "compose", context);
  const validation = planCompose(cluster);
  const planned = accept(validation);
  warnOf(validation.warnings);
  if (Object.keys(overrides).length > 0) {
    context.warn(
      `${stackPath}: quorumkit:overrides applies only to Pulumi resources and is ignored in the Compose file`,
    );
  }
  const problems = swarm ? swarmProblems(planned.services) : [];
  const errors = problems.filter(({ severity }) => severity === "error");
  const services = accept({ value: errors.length === 0 ? planned.services : undefined, errors });
  warnOf(problems);

  const path = resolve(output);
  const directory = await claimDirectory(path, { cluster: services.cluster, kind: swarm ? "swarm" : "compose" });
  const { materialsPath } = directory;
  const { texts: generated, notes: renewals } = await ensureMaterials(
    materialsPath,
    getRequiredMaterials(planned),
    context.now,
  );
  const { spec } = planned;
  const reached = describeExposure(spec, getServiceListeners(spec, services.services)) ?? [];
  const notes = [...renewals, ...(await findUnreadableFiles(services)), ...reached];
  const texts = {
    ...renderNodeConfigs(planned),
    ...generated,
    [webUiUsers]: formatWebUiUsers(spec, generated["grafana-password"] ?? ""),
  };
  const files = swarm
    ? swarmStack(services, { texts, nameKey: await ensureNameKey(materialsPath) }, spec.resources.requests)
    : composeFile(services, { texts });
  await writeDirectory(directory, files);
  return {
    directory: path,
    main: files.main,
    files: files.files.map((file) => ({ path: file.path, secret: file.secret })),
    commands: buildCommands(directory, files.main, services),
    before: swarm ? labelCommands(services) : [],
    notes: swarm
      ? [
          ...notes,
          `every host needs ${neededCores(services)} cores: Docker rejects a service whose CPU limit exceeds the host's cores`,
          ...unpublishedPorts(services).map(
            ({ service, port }) =>
              `port ${port} of ${service} is not published: Swarm cannot publish a port on the loopback address only`,
          ),
        ]
      : notes,
  };
}

/** Returns the secrets and certificates that the services reference but the plan does not contain. */
function getRequiredMaterials({ spec, services: { cluster, services } }: ComposePlan): RequiredMaterials {
  const files = services.flatMap((service) => service.files.flatMap((directory) => directory.files));
  const names = new Set(files.flatMap(({ content }) => ("from" in content ? [content.from] : [])));
  const certified = services.filter(({ name }) => names.has(`certificate/${name}`));
  const nodes = certified.map(({ name, aliases }) =>
    name === balancerName
      ? balancerSubject(clientNames(spec, spec.target.compose.publishAddress))
      : { id: name, hosts: [...new Set([name, ...aliases, "localhost", "127.0.0.1", "::1"])] },
  );
  if (names.has(webUiUsers)) names.add("grafana-password");
  return {
    secretNames: ["join-token", adminToken, "grafana-password", backupPassword].filter((name) => names.has(name)),
    ...(nodes.length === 0 ? {} : { certificates: { clusterName: cluster, nodes } }),
  };
}

/** Finds mounted host files that the container's user cannot read. This host may be the deployment host. */
async function findUnreadableFiles({ services }: ServicePlan): Promise<string[]> {
  const wanted = services.flatMap(({ hostPaths, user }) => hostPaths.map(({ host }) => ({ host, user })));
  const checks = wanted.map(async ({ host, user: { uid, gid } }) => {
    // The file may exist on a different host.
    const found = await stat(host).catch(() => undefined);
    if (found?.isFile() !== true) return [];
    const bit = found.uid === uid ? 0o400 : found.gid === gid ? 0o040 : 0o004;
    return (found.mode & bit) === 0 ? [`${host} must be readable by UID ${uid}, but is not on this host`] : [];
  });
  return [...new Set((await Promise.all(checks)).flat())];
}

const notice = [
  "# Generated by `quorumkit compose-file`. Do not edit: the next run overwrites this file. Change the stack file",
  "# instead. This file may contain the node's secrets, so keep it private.",
  "",
].join("\n");

function renderNodeConfigs({ plan }: ComposePlan): Record<string, string> {
  const texts = plan.nodes.map(({ id, content }) => [
    `node-config/${id}`,
    `${notice}${writeYaml(joinSecrets(content), { lineWidth: 120 })}`,
  ]);
  return Object.fromEntries(texts) as Record<string, string>;
}

function buildCommands({ path, purpose }: OutputDirectory, main: string, plan: ServicePlan): Report["commands"] {
  const file = shellQuote(join(path, main));
  if (purpose.kind === "swarm") {
    const deploy = `docker stack deploy --compose-file ${file} ${purpose.cluster}`;
    return { start: deploy, update: [deploy], stop: `docker stack rm ${purpose.cluster}` };
  }
  return {
    start: `docker compose --file ${file} up --detach --wait`,
    update: updateCommands(plan, file),
    stop: `docker compose --file ${file} down`,
  };
}

function formatReport({ directory, files, commands, before, notes }: Report): string {
  return [
    `Wrote ${files.length} files to ${directory}:`,
    ...files.map(({ path, secret }) => `  ${path}${secret ? " (secret)" : ""}`),
    ...block("Notes:", notes),
    ...block("Label the Swarm nodes once, using your hostnames:", before),
    ...block("Start:", [commands.start]),
    ...block("Apply changes to a running cluster:", chainCommands(commands.update)),
    ...block("Stop (the data volumes are kept):", [commands.stop]),
    "",
  ].join("\n");
}

function chainCommands(commands: readonly string[]): string[] {
  return commands.map((command, index) => (index === commands.length - 1 ? command : `${command} &&`));
}
