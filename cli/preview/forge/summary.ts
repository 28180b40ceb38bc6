/** The GitHub Actions step summary, which shows a preview even if it cannot be posted as a comment. */
import { appendFile, stat } from "node:fs/promises";

/** In bytes. GitHub drops a larger summary entirely, and the job still passes. */
const limit = 1024 * 1024;
const notice = "**This summary is truncated, because it exceeds the 1 MiB limit.**\n\n";

/** Returns false if there is no step summary, for example outside GitHub Actions. */
export async function writeSummary(text: string, env: NodeJS.ProcessEnv): Promise<boolean> {
  const path = env["GITHUB_STEP_SUMMARY"];
  if (!path) return false;
  // The step may already have written to it.
  const usedBytes = await stat(path).then(
    ({ size }) => size,
    () => 0,
  );
  await appendFile(path, fit(`${text}\n`, limit - usedBytes));
  return true;
}

/** The notice comes first, because at the end it could fall inside a truncated code block. */
function fit(text: string, maxBytes: number): string {
  const bytes = Buffer.from(text);
  if (bytes.length <= maxBytes) return text;
  const kept = bytes.subarray(0, Math.max(0, maxBytes - Buffer.byteLength(notice)));
  return maxBytes < Buffer.byteLength(notice)
    ? ""
    : `${notice}${kept.subarray(0, kept.lastIndexOf("\n") + 1).toString()}`;
}
