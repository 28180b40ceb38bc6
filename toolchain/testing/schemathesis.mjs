/** Installs schemathesis, which generates requests from an OpenAPI document. */
import { fileURLToPath } from "node:url";
import { providePython } from "./python.mjs";

/** @returns {Promise<string>} a Python interpreter that has schemathesis */
export function ensureSchemathesis() {
  return providePython(fileURLToPath(new URL("schemathesis-requirements.txt", import.meta.url)));
}
