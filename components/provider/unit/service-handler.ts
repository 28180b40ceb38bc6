/** `quorumkit:host:ServiceUnit`: a supporting service that runs as a systemd unit on a host reached over SSH. */
import { dirname, isAbsolute, join } from "node:path";
import { mapAt, parseDuration, shellQuote } from "@quorumkit/schema";
import type * as z from "zod";
import { getNodeBinary, renderServiceUnit, unitConfigDirectory, unitName } from "../../plan/systemd-unit.ts";
import { serviceUnitInputs } from "../../resources/host/inputs/units.ts";
import { createHandler } from "../core/create-handler.ts";
import type { Context, Handler, Properties } from "../core/handler.ts";
import { readInputs } from "../core/inputs.ts";
import { isOwnedBy } from "../core/ownership.ts";
import { poll } from "../core/requests.ts";
import { locateRuntime } from "../process/programs.ts";
import { type Bundle, getBundle } from "./bundle.ts";
import { formatPath, toSeconds } from "./inputs.ts";
import { getRuntimeDirectory, install, listPrograms } from "./install.ts";
import { requestOverSsh } from "./remote-http.ts";
import {
  claimUnit,
  deleteUnit,
  hasFailed,
  inspectUnit,
  type ListedHosts,
  readJournal,
  reloadUnit,
  removeUnit,
  restartUnit,
  writeUnitFiles,
} from "./remote-unit.ts";
import { runRemote, runRemoteOrThrow } from "./ssh.ts";

type Inputs = z.output<typeof serviceUnitInputs>;

/** Exists from the first change of an update until the service runs with it, so that the next update finishes the work. */
const pendingFile = "pending";

export function serviceUnit(listed: ListedHosts): Handler {
  return createHandler(serviceUnitInputs, {
    replacing: ["host", "name"],
    secrets: ["secretFiles"],
    outputs: ["status", "owner"],
    getId: ({ host, name }) => `${host}/${unitName(name)}`,
    predictOutputs: ({ owner }) => ({ status: "running", owner }),

    async diffLive(_context, { old, inputs, changes }) {
      if (changes.some(({ kind }) => kind === "replace")) return {};
      const bundle = await getBundleIfUsed(inputs);
      const { remote, changed, action } = await observe(inputs, old, bundle);
      if (action === undefined) return isOwnedBy(remote.ownerText, old["owner"]) ? {} : { drift: "owner" };
      const cause = changed.length === 0 ? "" : `: ${changed.join(", ")} changed`;
      const verb = remote.active ? `${action}s` : "starts";
      return { notes: [`${verb} ${unitName(inputs.name)} on ${inputs.host}${cause}`], drift: "status" };
    },

    update: reconcile,

    delete(context, _id, old) {
      const inputs = readInputs(serviceUnitInputs, old);
      const { name, cluster, keepData, dataDirectory } = inputs;
      const names = [pendingFile, ...Object.keys(getFiles(inputs))];
      const remove = () => removeUnit(inputs, name, names, keepData ? undefined : dataDirectory);
      return deleteUnit(inputs, name, { cluster, listed, token: old["owner"], remove }, context);
    },
  });
}

function getFiles({ files, secretFiles }: Inputs): Record<string, string> {
  return { ...files, ...secretFiles };
}

function getBundleIfUsed({ program, runtime }: Inputs): Promise<Bundle> | undefined {
  return program === "quorumkit-node" ? getBundle(locateRuntime(runtime)) : undefined;
}

async function renderUnitFile(inputs: Inputs, bundle: Bundle | undefined): Promise<string> {
  const { name, program, entryPoint, args, dataDirectory, installDirectory } = inputs;
  const programs = await listPrograms(inputs);
  const directory = isAbsolute(program)
    ? dirname(program)
    : (programs.find(({ tool }) => tool.name === program)?.directory ?? "/");
  const executable =
    bundle === undefined
      ? [isAbsolute(program) ? program : join(directory, program)]
      : [getNodeBinary(inputs), join(getRuntimeDirectory(installDirectory, bundle.checksum), bundle.entry)];
  // Listing `bin` records that this unit needs the installed Node.js, which runs its health check.
  const path = [directory, ...programs.map((each) => each.directory), join(installDirectory, "bin")];
  return renderServiceUnit({
    description: `quorumkit ${name}`,
    command: [...entryPoint, ...executable, ...args],
    environment: { PATH: formatPath(path.filter((each) => each !== "/")), ...inputs.environment },
    workingDirectory: directory,
    user: inputs.serviceUser,
    writable: dataDirectory === undefined ? [] : [dataDirectory],
    restartSeconds: 5,
    stopSeconds: toSeconds(inputs.stopTimeout),
    memoryMax: "infinity",
    settings: inputs.settings,
  });
}

async function observe(inputs: Inputs, old: Properties, bundle: Bundle | undefined) {
  const files = getFiles(inputs);
  const names = Object.keys({ ...mapAt(old, "files"), ...mapAt(old, "secretFiles"), ...files });
  const remote = await inspectUnit(inputs, inputs.name, [pendingFile, ...names]);
  const unitText = await renderUnitFile(inputs, bundle);
  const changed = names.filter((name) => remote.files[name] !== files[name]);
  const keepsRunning = remote.active && remote.unitText === unitText && (await isHealthy(inputs));
  const isCurrent = changed.length === 0 && !(pendingFile in remote.files);
  const action = keepsRunning && isCurrent ? undefined : keepsRunning && inputs.reloads ? "reload" : "restart";
  return { remote, unitText, changed, action };
}

async function reconcile(context: Context, inputs: Inputs, old: Properties): Promise<Properties> {
  const { name, serviceUser, dataDirectory } = inputs;
  const bundle = await getBundleIfUsed(inputs);
  const { remote, unitText, changed, action } = await observe(inputs, old, bundle);
  const write = (files: Readonly<Record<string, string | undefined>>) =>
    writeUnitFiles(inputs, name, files, { mode: "0440", owner: "root", group: serviceUser });
  const apply = async (files: Readonly<Record<string, string>>, unit: string): Promise<void> => {
    await write({ [pendingFile]: "", ...Object.fromEntries(changed.map((file) => [file, files[file]])) });
    await (action === "reload" ? reload(inputs, context) : restartUnit(inputs, name, unit));
    await waitUntilHealthy(inputs, context);
    await write({ [pendingFile]: undefined });
  };
  if (action !== undefined) {
    await install(inputs, { configDirectory: unitConfigDirectory(name), bundle }, context);
    if (dataDirectory !== undefined) {
      const script = `install -d -m 0700 -o ${serviceUser} -g ${serviceUser} ${shellQuote(dataDirectory)}`;
      await runRemoteOrThrow(inputs, "preparing the host", script);
    }
    try {
      await apply(getFiles(inputs), unitText);
    } catch (error) {
      context.signal.throwIfAborted();
      const message = `${(error as Error).message}\nLast log lines:\n${await readJournal(inputs, name)}`;
      if (remote.unitText === undefined) {
        await removeUnit(inputs, name, [pendingFile, ...changed]);
        throw new Error(message, { cause: error });
      }
      await write(Object.fromEntries(changed.map((file) => [file, remote.files[file]])));
      await (action === "reload" ? reloadUnit(inputs, name) : restartUnit(inputs, name, remote.unitText));
      throw new Error(`${message}\nThe previous config and unit were restored.`, { cause: error });
    }
  }
  const owner = await claimUnit(inputs, name, remote, { urn: context.urn, token: old["owner"] });
  return { ...inputs, status: "running", owner };
}

/** A service that rejects a reload keeps running, so only its counters show the outcome. */
async function reload(inputs: Inputs, { signal }: Context): Promise<void> {
  const { name, reloadMetrics: url } = inputs;
  if (url === undefined) return reloadUnit(inputs, name);
  const count = async (): Promise<number[]> => {
    const { text } = await request(inputs, url);
    const find = (outcome: string) => new RegExp(`_reloads_total\\{.*"${outcome}".*\\} (\\d+)`).exec(text);
    return ["done", "refused"].map((outcome) => Number(find(outcome)?.[1] ?? 0));
  };
  const before = await count();
  await reloadUnit(inputs, name);
  const limit = parseDuration(inputs.startTimeout);
  const { done, seen } = await poll(count, (now) => now.join() !== before.join(), limit, signal);
  if (!done || seen[1] !== before[1]) throw new Error(`${unitName(name)} on ${inputs.host} did not accept its config`);
}

async function waitUntilHealthy(inputs: Inputs, { signal }: Context): Promise<void> {
  const check = async () =>
    (await isHealthy(inputs)) ? "healthy" : (await hasFailed(inputs, inputs.name)) && "failed";
  const { seen } = await poll(check, (state) => state !== false, parseDuration(inputs.startTimeout), signal);
  if (seen === "healthy") return;
  const reason = seen === "failed" ? "has failed" : `was not healthy within ${inputs.startTimeout} (start_timeout)`;
  throw new Error(`${unitName(inputs.name)} on ${inputs.host} ${reason}`);
}

export async function isHealthy(inputs: Inputs): Promise<boolean> {
  const { healthCheck } = inputs;
  if (!healthCheck.startsWith("http:")) return (await runRemote(inputs, healthCheck)).code === 0;
  return (await request(inputs, healthCheck).catch(() => undefined))?.status === 200;
}

function request(inputs: Inputs, url: string) {
  const { origin, pathname: path } = new URL(url);
  return requestOverSsh({ ...inputs, node: getNodeBinary(inputs) }, origin, { path, timeoutMilliseconds: 10_000 });
}
