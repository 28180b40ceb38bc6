/** Implements `start`, `stop` and `tools`, for this repository and for users of the package. */
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import process from "node:process";
import { isDeepStrictEqual } from "node:util";
import { getConfiguredBackend, isServiceBackend, passphraseFile, prepareBackend } from "./backend.mjs";
import { confirm } from "./confirm.mjs";
import { describeImpact, describeStop, describeStopped, section } from "./deletion-report.mjs";
import { assessDeletion, describeResource, isDestructive, isManaged, parseUrn } from "./deletion.mjs";
import { toolEnvironment } from "./environment.mjs";
import { describeKeys, selectKeptResources } from "./kept-keys.mjs";
import { findOnPath } from "./locate.mjs";
import { Problem } from "./problem.mjs";
import { capture, runInForeground } from "./process.mjs";
import { checkStackFile, getStackNeeds } from "./project.mjs";
import { installPlugin, ensurePrograms, ensureTools } from "./provide.mjs";
import { formatDuration, logNote, style } from "./terminal.mjs";

/**
 * @typedef {{ project: string, stack: string }} StackRef `project` is a directory
 * @typedef {StackRef & { yes?: boolean }} ConfirmableRequest `yes` skips the question before something is deleted
 * @typedef {import("./deletion.mjs").StateResource} StateResource
 * @typedef {{ resources: StateResource[], pending: StateResource[] }} State `pending` are those of interrupted operations
 * @typedef {{ cli: string, env: NodeJS.ProcessEnv, project: string }} PulumiContext `project` is the directory that it runs in
 */

/** No refresh is needed: the provider checks the processes on every run, so a plain `up` restarts a dead node. */
const flags = ["--yes", "--skip-preview"];

/**
 * Runs `pulumi up`.
 * @param {ConfirmableRequest & { stop: string, pulumiCommand?: string, json?: boolean, refresh?: boolean }} request `stop` is
 * the command that destroys the stack, and `pulumiCommand` is how the user runs Pulumi
 * @returns {Promise<string>} the outputs as JSON, or a summary to print
 */
export async function startStack({ project, stack, stop, pulumiCommand, json = false, yes = false, refresh = false }) {
  checkStackFile(stack, project);
  const pulumi = await openStack(stack, project);
  const select = await selectStack(pulumi, stack, ["--create"]);
  if (select.code !== 0) throw toStackProblem(`Creating stack "${stack}"`, select.stderr);
  const extraArgs = refresh ? ["--refresh"] : [];
  await confirmUpdate(pulumi, stack, await readState(pulumi, stack), yes, extraArgs);
  await update(
    pulumi,
    stack,
    "fix the error above, then run this again; resources that are already running stay up",
    json,
    extraArgs,
  );
  const outputs = await readOutputs(pulumi, stack);
  if (json) return JSON.stringify(outputs, null, 2);
  const { resources } = await readState(pulumi, stack);
  const command = pulumiCommand ?? [...getPassphraseExports(process.env), "pulumi"].join(" ");
  return summarize(outputs, { stack, stop, pulumiCommand: command, stopNote: describeStop(resources) });
}

/**
 * Runs `pulumi destroy`, and reports what happened to the data. A cluster that keeps its data keeps its keys in the state.
 * @param {ConfirmableRequest & { start: string, deleteKeys?: boolean }} request `start` is the command that deploys the stack again
 * @returns {Promise<string>} the report to print
 */
export async function stopStack({ project, stack, start, yes = false, deleteKeys = false }) {
  const pulumi = await openStack(stack, project);
  const select = await selectStack(pulumi, stack);
  if (select.code !== 0 && /no stack named/.test(select.stderr)) {
    return `Stack ${stack} does not exist: nothing to stop.`;
  }
  if (select.code !== 0) throw new Problem(`Selecting stack "${stack}"`, select.stderr.trim(), []);
  const step = `Stopping stack "${stack}"`;
  const state = await readState(pulumi, stack);
  const { pending } = state;
  const kept = deleteKeys ? new Set() : selectKeptResources(state.resources);
  const isDeleted = (/** @type {StateResource} */ { urn }) => !kept.has(urn);
  const resources = state.resources.filter(isDeleted);
  if (resources.length + pending.length === 0)
    return `Stack ${stack} has ${kept.size === 0 ? "no resources" : "only its keys"}: nothing to stop.`;
  // Pulumi fails only when it reaches a protected resource, after it has deleted others.
  const protectedResources = resources.filter(({ protect }) => protect).map(describeResource);
  if (protectedResources.length > 0) {
    throw new Problem(
      step,
      section("Nothing was changed. These resources are protected:", protectedResources).join("\n"),
      [
        `delete only the other resources: pulumi destroy --exclude-protected --stack ${stack}`,
        `if you need neither their data nor their keys, remove the protection: pulumi state unprotect --all --stack ${stack}`,
      ],
    );
  }
  const impact = assessDeletion(resources);
  impact.unknown.push(
    ...pending.map((each) => `An interrupted update may have left ${describeResource(each)} behind.`),
  );
  if (isDestructive(impact)) await confirmOrAbort(pulumi, stack, state, describeImpact(impact, "planned"), yes);
  const code = await runPulumi(
    pulumi,
    "destroy",
    stack,
    false,
    [...kept].flatMap((urn) => ["--exclude", urn]),
  );
  const remaining = (await readState(pulumi, stack)).resources.filter(isDeleted);
  if (code === 0 && remaining.length === 0)
    return `\n${describeStopped(stack, impact, start)}${describeKeys(state.resources, kept, deleteKeys)}`;
  const reason = [
    `\`pulumi destroy\` exited with code ${code}. Data that was to be deleted may be gone already.`,
    ...section("These resources remain:", remaining.filter(isManaged).map(describeResource)),
  ];
  throw new Problem(step, reason.join("\n"), ["fix the error in Pulumi's output, then run this again"]);
}

/**
 * Asks before `pulumi up` deletes data, or resources that quorumkit does not own. The preview takes seconds, so it runs
 * only if the state has any of these.
 * @param {PulumiContext} pulumi
 * @param {string} stack
 * @param {State} state
 * @param {boolean} yes
 * @param {string[]} [extraArgs] those of the update that change its steps
 */
async function confirmUpdate(pulumi, stack, state, yes, extraArgs = []) {
  if (!isDestructive(assessDeletion(state.resources))) return;
  const deletions = await previewDeletions(pulumi, stack, state, extraArgs);
  if (deletions === undefined) {
    const lines = [`\`pulumi preview --stack ${stack}\` failed, so it is unknown whether this update deletes data.`];
    return confirmOrAbort(pulumi, stack, state, lines, yes);
  }
  const impact = assessDeletion(deletions);
  if (isDestructive(impact)) await confirmOrAbort(pulumi, stack, state, describeImpact(impact, "planned"), yes);
}

/**
 * @param {PulumiContext} pulumi
 * @param {string} stack
 * @param {State} state
 * @param {string[]} lines
 * @param {boolean} yes
 */
async function confirmOrAbort(pulumi, stack, state, lines, yes) {
  const step = `Changing stack "${stack}"`;
  if (!(await confirm(lines, yes))) throw new Problem(step, "Not confirmed. Nothing was changed.", []);
  // The stack is not locked while the question is open.
  if (!isDeepStrictEqual(await readState(pulumi, stack), state)) {
    throw new Problem(step, "A different update has changed the stack since the list was printed.", ["run this again"]);
  }
}

/** Name suffixes of the credentials generated for nodes. Access to one node exposes all of them. */
const credentialSuffixes = ["-certificates", "-token", "-admin-token", "-backup-password"];

/**
 * Rotates the credentials that the nodes of a stack share, while they keep serving.
 * @param {ConfirmableRequest} request
 * @returns {Promise<string>} the report to print
 */
export async function replaceKeys({ project, stack, yes = false }) {
  const pulumi = await openStack(stack, project);
  const state = await readState(pulumi, stack);
  const step = `Rotating the keys of stack "${stack}"`;
  const urns = findCredentialUrns({ deployment: state });
  if (urns.length === 0) {
    throw new Problem(step, "the stack has no quorumkit cluster", ["choose a different stack with --stack"]);
  }
  // Such a resource has the same key after its replacement.
  const derived = state.resources.filter(
    ({ urn, inputs }) => urns.includes(urn) && (inputs?.given ?? inputs?.authorityKey),
  );
  if (derived.length > 0) {
    const title = "Nothing was changed. quorumkit did not generate these keys, so it cannot rotate them:";
    throw new Problem(step, section(title, derived.map(describeResource)).join("\n"), [
      "change them at their source: the override that sets them, or regions.secret (read docs/key-rotation.md first)",
      "rotate the other keys individually: pulumi up --replace URN",
    ]);
  }
  await confirmUpdate(pulumi, stack, state, yes);
  const replaced = urns.flatMap((urn) => ["--replace", urn]);
  await update(
    pulumi,
    stack,
    "fix the error above, then run `pulumi up` to continue; the old keys remain valid until then",
    false,
    replaced,
  );
  const names = urns.map((urn) => parseUrn(urn).name).join(", ");
  return `\n${style("green", "The old keys are no longer accepted.", process.stdout)} Replaced: ${names}.
Get the new admin token: pulumi stack output adminToken --show-secrets --stack ${stack}
API keys and the secrets in the stack file (passwords, bucket credentials) were not rotated. See docs/key-rotation.md.`;
}

/**
 * Finds the resources that hold these credentials.
 * @param {{ deployment?: { resources?: { urn: string, delete?: boolean }[] } }} state as `pulumi stack export` prints it
 * @returns {string[]} URNs
 */
export function findCredentialUrns({ deployment }) {
  const kinds = ["quorumkit:security:ClusterCertificates::", "quorumkit:security:RandomToken::"];
  return (deployment?.resources ?? [])
    .filter((resource) => resource.delete !== true && kinds.some((kind) => resource.urn.includes(kind)))
    .map(({ urn }) => urn)
    .filter((urn) => credentialSuffixes.some((suffix) => urn.endsWith(suffix)));
}

/**
 * Installs Pulumi and the plugins, etcd and engine that the stack needs, so that any Pulumi CLI can deploy it.
 * @param {StackRef} request
 * @returns {Promise<string>} the path of each tool, and the remaining manual steps
 */
export async function installTools({ project, stack }) {
  checkStackFile(stack, project);
  const needs = getStackNeeds(stack, project);
  const { cli, version, pluginFolders } = await ensureTools();
  const lines = [[`Pulumi ${version.replace(/^v/, "")}`, cli]];
  for (const need of needs) {
    if (need === "docker" || need === "kubernetes") lines.push([`plugin ${need}`, await installPlugin(cli, need)]);
  }
  for (const { name, path } of await ensurePrograms(needs)) lines.push([name, path]);
  const missing = [...(findOnPath("pulumi").includes(cli) ? [] : [dirname(cli)]), ...pluginFolders];
  const exports = [
    ...(missing.length === 0 ? [] : [`PATH="${missing.join(":")}:$PATH"`]),
    ...getPassphraseExports(process.env),
  ];
  return [
    ...lines.map(([name = "", location]) => `${name.padEnd(19)}${location}`),
    ...(exports.length === 0
      ? []
      : ["", "To run `pulumi` from your shell:", ...exports.map((text) => `  export ${text}`)]),
  ].join("\n");
}

/**
 * Returns the variable for the passphrase file of an earlier `start`, which Pulumi cannot find without it.
 * @param {NodeJS.ProcessEnv} env
 * @returns {string[]}
 */
export function getPassphraseExports(env) {
  const file = passphraseFile(env);
  const isConfigured = env.PULUMI_CONFIG_PASSPHRASE !== undefined || env.PULUMI_CONFIG_PASSPHRASE_FILE;
  if (isConfigured || !existsSync(file) || isServiceBackend(getConfiguredBackend(env) ?? "")) return [];
  return [`PULUMI_CONFIG_PASSPHRASE_FILE="${file}"`];
}

/**
 * Prepares the tools and the backend.
 * @param {string} stack
 * @param {string} project
 * @returns {Promise<PulumiContext>}
 */
async function openStack(stack, project) {
  const tools = await ensureTools({ needs: getStackNeeds(stack, project) });
  logNote(tools.source);
  const backend = await prepareBackend(tools.cli, logNote);
  return { cli: tools.cli, env: { ...toolEnvironment(tools, process.env, project), ...backend }, project };
}

/**
 * @param {PulumiContext} pulumi
 * @param {string} stack
 * @param {string[]} [options]
 */
function selectStack({ cli, env, project }, stack, options = []) {
  return capture(cli, ["stack", "select", stack, ...options, "--non-interactive"], { cwd: project, env });
}

/**
 * @param {PulumiContext} pulumi
 * @param {string} stack
 * @param {string} remedy
 * @param {boolean} json
 * @param {string[]} [extraArgs]
 */
async function update(pulumi, stack, remedy, json, extraArgs = []) {
  const code = await runPulumi(pulumi, "up", stack, json, extraArgs);
  if (code === 0) return;
  const reason = `Pulumi exited with code ${code}; see its output above`;
  throw new Problem(`\`pulumi up\` for stack "${stack}"`, reason, [remedy]);
}

/**
 * @param {PulumiContext} pulumi
 * @param {"up" | "destroy"} command
 * @param {string} stack
 * @param {boolean} [json]
 * @param {string[]} [extraArgs]
 * @returns {Promise<number>} the exit code
 */
function runPulumi({ cli, env, project }, command, stack, json = false, extraArgs = []) {
  const options = /** @type {const} */ ({ cwd: project, env, stdout: json ? 2 : "inherit" });
  return runInForeground(cli, [command, "--stack", stack, ...flags, ...extraArgs], options);
}

/**
 * With secrets, because one secret value encrypts the whole property that says whether data is kept.
 * @param {PulumiContext} pulumi
 * @param {string} stack
 * @returns {Promise<State>}
 */
async function readState({ cli, env, project }, stack) {
  const result = await capture(cli, ["stack", "export", "--show-secrets", "--stack", stack], { cwd: project, env });
  if (result.code !== 0) throw new Problem(`Reading the resources of stack "${stack}"`, result.stderr.trim(), []);
  /** @type {{ resources?: StateResource[], pending_operations?: { resource: StateResource }[] }} */
  const { resources = [], pending_operations: operations = [] } = JSON.parse(result.stdout).deployment ?? {};
  return { resources, pending: operations.map(({ resource }) => resource) };
}

/**
 * @param {PulumiContext} pulumi
 * @param {string} stack
 * @param {State} state
 * @param {string[]} extraArgs
 * @returns {Promise<StateResource[] | undefined>} what `pulumi up` would delete or replace; undefined if the preview
 *   fails
 */
async function previewDeletions({ cli, env, project }, stack, { resources }, extraArgs) {
  const args = ["preview", "--json", "--show-replacement-steps", "--non-interactive", "--stack", stack];
  logNote("checking whether the update deletes data");
  const result = await capture(cli, [...args, ...extraArgs], { cwd: project, env });
  if (result.code !== 0) return undefined;
  /** @type {{ steps?: { op: string, oldState: StateResource }[] }} */
  const { steps = [] } = JSON.parse(result.stdout);
  // The preview masks secrets, so the state's record is preferred.
  return steps
    .filter(({ op }) => op === "delete" || op === "delete-replaced")
    .map(({ oldState }) => resources.find(({ urn, id }) => urn === oldState.urn && id === oldState.id) ?? oldState);
}

/**
 * Omits secret values.
 * @param {PulumiContext} pulumi
 * @param {string} stack
 * @returns {Promise<Record<string, unknown>>}
 */
async function readOutputs({ cli, env, project }, stack) {
  const result = await capture(cli, ["stack", "output", "--json", "--stack", stack], { cwd: project, env });
  if (result.code !== 0) throw new Problem(`Reading the outputs of stack "${stack}"`, result.stderr.trim(), []);
  return JSON.parse(result.stdout);
}

/**
 * @param {string} step
 * @param {string} stderr
 */
function toStackProblem(step, stderr) {
  const remedies = /incorrect passphrase/.test(stderr)
    ? [
        "the stack file's `encryptionsalt` belongs to a different passphrase: set PULUMI_CONFIG_PASSPHRASE(_FILE) to that one",
        "if the stack file has no secrets yet: delete its `encryptionsalt` line and run this again",
      ]
    : ["fix the error above, then run this again"];
  return new Problem(step, stderr.trim(), remedies);
}

/**
 * @param {Record<string, unknown>} outputs
 * @param {{ stack: string, stop: string, pulumiCommand: string, stopNote: string }} run
 */
function summarize(outputs, { stack, stop, pulumiCommand, stopNote }) {
  const tryIt = outputs.tryIt ?? (outputs.address && `curl -fsS ${outputs.address}/api/v1/ready`);
  const lines = [
    ["address", outputs.addresses ?? outputs.address],
    ["status page", outputs.statusPages ?? outputs.statusPage],
    ["metrics", outputs.metricsAddresses ?? outputs.metricsAddress],
    ["try it", tryIt],
    ["admin token", outputs.adminToken && `${pulumiCommand} stack output adminToken --show-secrets --stack ${stack}`],
    ["stop it", `${stop}${stopNote && style("dim", `  (${stopNote})`, process.stdout)}`],
  ].filter(([, value]) => value !== undefined && value !== null);
  return [
    `\n${style("green", `Stack ${stack} is up`, process.stdout)} after ${formatDuration(process.uptime() * 1000)}.`,
    ...lines.map(([label, value]) => `  ${String(label).padEnd(13)}${[value].flat().join("  ")}`),
  ].join("\n");
}
