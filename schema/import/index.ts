/** Imports the config files of OllamaMax, Coordinator, Grape and MAIF. */
export { importConfig, type ImportOptions } from "./import-config.ts";
export { type ImportLine, type ImportReport, reportImport } from "./report.ts";
export type { Imported, ImportFormat, ImportNote, ImportProblem } from "./types.ts";
