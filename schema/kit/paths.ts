/** The files and directories that a config names, by what their options say of themselves. */
import type { z } from "zod";
import { isMap } from "./maps.ts";
import { wirePath } from "./naming.ts";
import type { OptionDetails } from "./option.ts";
import { findDetails, type Setting, settingsIn } from "./walk.ts";

/** A path, and the option that names it, as in files. */
export interface NamedPath {
  option: string;
  path: string;
  kind: NonNullable<OptionDetails["reads" | "writes"]>;
}

/** What is read, or written, where the value names it: not by planned options, nor read in a group that is turned off. */
export function listPaths(schema: z.core.$ZodType, value: unknown, use: "reads" | "writes"): NamedPath[] {
  const under = (parent: Setting): NamedPath[] =>
    settingsIn(parent).flatMap((setting) => {
      if (typeof setting.value !== "string") return under(setting);
      const details = findDetails(setting.schema);
      const kind = details?.planned === undefined ? details?.[use] : undefined;
      const off = use === "reads" && isMap(parent.value) && parent.value["enabled"] === false;
      return kind === undefined || off ? [] : [{ option: wirePath(setting.path), path: setting.value, kind }];
    });
  return under({ path: [], schema, value });
}
