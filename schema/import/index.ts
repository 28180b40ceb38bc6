/** Imports the config files that the guides describe. */
export { importConfig, type ImportOptions } from "./import-config.ts";
export { type ImportLine, type ImportReport, reportImport } from "./report.ts";
export type { Imported, ImportFormat, ImportNote, ImportProblem } from "./types.ts";
