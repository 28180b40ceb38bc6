/**
 * A token can be given as a value or as a file, and the two options exclude each other. A variable that sets one form
 * therefore has to replace the other form in the config files, as any variable takes precedence over them.
 */
import { isMap, layer } from "@quorumkit/schema";
import type { EnvironmentOverlay } from "./environment.ts";
import { readText } from "./file.ts";
import type { LocatedProblem } from "./problems.ts";

const tokens = [
  { section: "security", inline: "admin_token", file: "admin_token_file" },
  { section: "cluster", inline: "join_token", file: "join_token_file" },
] as const;

export async function applyOverlay(
  files: unknown,
  overlay: EnvironmentOverlay,
): Promise<{ value: unknown; warnings: LocatedProblem[] }> {
  if (!isMap(files)) return { value: files, warnings: [] };
  const value = layer(files, overlay.value);
  const warnings: LocatedProblem[] = [];
  for (const { section, inline, file } of tokens) {
    const options = value[section];
    if (!isMap(options) || options[inline] === undefined || options[file] === undefined) continue;
    const inlineVariable = overlay.variableOf.get(`${section}.${inline}`);
    const fileVariable = overlay.variableOf.get(`${section}.${file}`);
    // If both come from the same source, that is a conflict, which the schema reports.
    if ((inlineVariable === undefined) === (fileVariable === undefined)) continue;
    // Operators export the admin token for other commands. If it is the file's token, the config and its checksum stay as planned.
    const same = await fileContains(options[file], options[inline]);
    const [configured, fromVariable] = inlineVariable === undefined ? [inline, file] : [file, inline];
    const dropped = same ? fromVariable : configured;
    value[section] = Object.fromEntries(Object.entries(options).filter(([name]) => name !== dropped));
    if (same) continue;
    warnings.push({
      severity: "warning",
      where: `environment variable ${inlineVariable ?? fileVariable ?? ""}`,
      path: `${section}.${fromVariable}`,
      message: `overrides ${section}.${configured} in the config file`,
      want: "the variable to be unset, if the configured token is the correct one",
      rule: "environment",
    });
  }
  return { value, warnings };
}

async function fileContains(path: unknown, token: unknown): Promise<boolean> {
  if (typeof path !== "string") return false;
  // The file may be missing, or readable only by the node's account.
  return (await readText(path, 4096).catch(() => undefined))?.trim() === token;
}
