/** Pulumi's language hosts for YAML and Python. An official Pulumi release includes them, but one built from source does not. */
import { copyFileSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { downloadModule, sourceFolder } from "../installer/go-build.mjs";
import { ensureBuilt } from "../installer/provide-tool.mjs";
import { pulumiTool } from "../installer/tools.mjs";
import { providePython } from "./python.mjs";
import { languageHostsTool } from "./tools.mjs";

/**
 * Builds the hosts and installs Pulumi's Python SDK.
 * @returns {Promise<{ hosts: string, python: string }>}
 */
export async function ensureLanguageHosts() {
  return {
    hosts: await ensureBuilt(languageHostsTool, []),
    python: await providePython(fileURLToPath(new URL("pulumi-requirements.txt", import.meta.url))),
  };
}

/**
 * Copies the hosts to a folder, with the script that the Python host expects next to it.
 * @param {string} folder
 * @returns {Promise<string>} the Python interpreter that has Pulumi's SDK
 */
export async function installLanguageHosts(folder) {
  const { hosts, python } = await ensureLanguageHosts();
  mkdirSync(folder, { recursive: true });
  for (const { binary } of languageHostsTool.builds) copyFileSync(join(hosts, binary), join(folder, binary));
  // The script must match the Python SDK, whose version is that of the CLI.
  const sdk = await downloadModule("github.com/pulumi/pulumi/sdk/v3", sourceFolder(pulumiTool.builds[0]));
  const script = "pulumi-language-python-exec";
  copyFileSync(join(sdk, "python", "cmd", script), join(folder, script));
  return python;
}
