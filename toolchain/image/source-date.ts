/** The timestamp of the files in an image. */
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { toolchainDirectory } from "../installer/scripts.ts";

/** Returns SOURCE_DATE_EPOCH, else the last commit's time (stored in the package too), else 0. In seconds. */
export function sourceDate(): string {
  const configured = process.env["SOURCE_DATE_EPOCH"];
  if (configured !== undefined && /^\d+$/.test(configured)) return configured;
  const packaged = join(toolchainDirectory, "image", "source-date");
  if (existsSync(packaged)) return readFileSync(packaged, "utf8").trim();
  try {
    const text = execFileSync("git", ["log", "-1", "--format=%ct"], {
      cwd: toolchainDirectory,
      encoding: "utf8",
      stdio: ["ignore", "pipe", "ignore"],
    });
    return text.trim() || "0";
  } catch {
    return "0";
  }
}
