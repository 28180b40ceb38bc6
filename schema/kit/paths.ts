/** Lists the files and directories that a config refers to, based on option metadata. */
import type { z } from "zod";
import { isMap } from "./maps.ts";
import { wirePath } from "./naming.ts";
import type { OptionDetails } from "./option.ts";
import { isPath } from "./string-formats.ts";
import { findDetails, type Setting, listSettings } from "./walk.ts";

type PathUse = "reads" | "writes" | "shares";

/** A file system path and the snake_case path of the option that sets it. */
export interface NamedPath {
  option: string;
  path: string;
  kind: NonNullable<OptionDetails[PathUse]>;
}

/** Returns the paths that a config reads or writes. Skips reads in disabled sections. */
export function listPaths(schema: z.core.$ZodType, value: unknown, use: PathUse): NamedPath[] {
  const collect = (parent: Setting): NamedPath[] =>
    listSettings(parent).flatMap((setting) => {
      if (typeof setting.value !== "string") return collect(setting);
      const kind = findDetails(setting.schema)?.[use];
      const disabled = use === "reads" && isMap(parent.value) && parent.value["enabled"] === false;
      return kind === undefined || disabled ? [] : [{ option: wirePath(setting.path), path: setting.value, kind }];
    });
  return collect({ path: [], schema, value });
}

/** Returns every absolute path that a config sets, whatever its use. */
export function listAllPaths(schema: z.core.$ZodType, value: unknown): Omit<NamedPath, "kind">[] {
  const collect = (parent: Setting): Omit<NamedPath, "kind">[] =>
    listSettings(parent).flatMap((setting) => {
      if (typeof setting.value !== "string") return collect(setting);
      return isPath(setting.schema) ? [{ option: wirePath(setting.path), path: setting.value }] : [];
    });
  return collect({ path: [], schema, value });
}
