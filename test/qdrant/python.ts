/** Installs the Python clients. The part runs this file before it loses the network. */
import { join } from "node:path";
import { providePython } from "../support/toolchain.ts";

export const python: string = await providePython(join(import.meta.dirname, "qdrant-requirements.txt"));
