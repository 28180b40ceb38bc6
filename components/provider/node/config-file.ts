/** A node's files: its config and, next to it, the join token, certificates and passwords. */
import { rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { nodeConfigSchema, readNodeConfig, toWire, type NodeConfig, writeYaml, readLocated } from "@quorumkit/schema";
import { splitSecrets, type ConfigParts } from "../../plan/secrets.ts";
import { admissionFile } from "../../resources/host/inputs/nodes.ts";
import { readIfExists, writeFileAtomically } from "../core/files.ts";
import type { Properties } from "../core/handler.ts";

const notice = [
  "# Written by `pulumi up` (quorumkit). What is changed here by hand is undone by the next `pulumi up`:",
  "# change the stack file instead. Holds the node's secrets where there are any: keep it private.",
  "",
].join("\n");

export function formatConfigFile(config: NodeConfig): string {
  return `${notice}${writeYaml(toWire(nodeConfigSchema, config), { lineWidth: 120 })}`;
}

/** Returns undefined if the content is missing or is not a valid config. */
export function parseConfig(content: string | undefined): NodeConfig | undefined {
  return readNodeConfig(readLocated(content ?? "").value).value;
}

export function toConfigParts(config: NodeConfig): ConfigParts {
  return splitSecrets(toWire(nodeConfigSchema, config) as Record<string, unknown>);
}

/** Returns the names of the sibling files at the last update. */
export function getRecordedFileNames({ files }: Properties): string[] {
  return typeof files === "object" && files !== null ? Object.keys(files) : [];
}

/** Returns the current contents of the files that differ, by name; undefined for a missing file. */
export async function compareFiles(
  directory: string,
  desired: Readonly<Record<string, string>>,
  before: readonly string[],
): Promise<Record<string, string | undefined>> {
  const found: Record<string, string | undefined> = {};
  for (const name of new Set([...Object.keys(desired), ...before])) {
    const text = await readIfExists(join(directory, name));
    if (text !== desired[name]) found[name] = text;
  }
  return found;
}

/** Writes the named files, and removes those without content. */
export async function writeFiles(
  configFile: string,
  names: readonly string[],
  contents: Readonly<Record<string, string | undefined>>,
): Promise<void> {
  for (const name of names) {
    const text = contents[name];
    if (text === undefined) await rm(join(dirname(configFile), name), { force: true });
    else await writeFileAtomically(join(dirname(configFile), name), text);
  }
}

/** Returns the file that lets a node rejoin if it was removed from its cluster before now. */
export function createAdmission(): Record<string, string> {
  return { [admissionFile]: `${JSON.stringify({ admitted_at: new Date().toISOString() })}\n` };
}
