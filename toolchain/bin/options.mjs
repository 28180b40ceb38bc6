/** Runs the scripts of package.json, which share one option parser. */
import { parseArgs } from "node:util";
import { Problem, runMain } from "../installer/problem.mjs";

/**
 * @typedef {Record<string, any>} Values
 * @typedef {{ name: string, help: string, options?: Record<string, { type: "string" | "boolean", default?: string | boolean,
 * multiple?: boolean }>,
 * positionals?: boolean }} Command `name` is as the user types it, e.g. `npm start`
 */

/**
 * Prints the help if requested, and otherwise runs `work`. Reports an unknown or malformed option by name.
 * @param {Command} command
 * @param {(values: Values, positionals: string[]) => Promise<number>} work returns the exit code
 */
export function runCommand(command, work) {
  return runMain(async () => {
    const { values, positionals } = readOptions(command);
    if (!values.help) return work(values, positionals);
    console.log(command.help);
    return 0;
  });
}

/**
 * @param {Command} command
 * @returns {{ values: Values, positionals: string[] }}
 */
function readOptions({ name, options, positionals: allowPositionals = false }) {
  const step = `Parsing the options of ${name}`;
  /** @type {{ values: Values, positionals: string[] }} */
  let parsed;
  try {
    parsed = parseArgs({ options: { help: { type: "boolean" }, ...options }, allowPositionals });
  } catch (error) {
    throw new Problem(step, /** @type {Error} */ (error).message, [`list the options: ${name} -- --help`]);
  }
  for (const stack of [parsed.values.stack ?? []].flat()) {
    if (/^\w[\w.-]*(\/\w[\w.-]*){0,2}$/.test(stack)) continue;
    throw new Problem(step, `"${stack}" is not a valid stack name`, ["use letters, digits, '-', '_' and '.'"]);
  }
  return parsed;
}
