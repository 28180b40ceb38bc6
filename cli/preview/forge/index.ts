/** Publishes a preview: a pull request comment and a commit status, or an issue about drift. */
import { code } from "../text/escape.ts";
import { ForgeApiError } from "./api.ts";
import type { Forge, Platform, State, ForgeContext, WriteResult } from "./forge.ts";
import { openGithub } from "./github.ts";
import { openGitlab } from "./gitlab.ts";
import { upsertEntry, superseded } from "./upsert.ts";
import { publishStatus } from "./statuses.ts";

export type { Forge, ForgeContext } from "./forge.ts";
export { writeSummary } from "./summary.ts";

const platforms = { github: openGithub, gitlab: openGitlab };

/**
 * Opens the forge of the CI job; throws if a variable is missing. `scope` names what is previewed. Together with the
 * job it is the key of the comment, status and issue, so that one preview never overwrites another.
 */
export function openForge(name: keyof typeof platforms, scope: string, context: ForgeContext): Forge {
  const platform = platforms[name](context);
  const { limit, commits, trusted, run, issues, job } = platform;
  const { now } = context;
  const key = job === "" ? scope : `${scope} (${job})`;
  const withFooter = (text: string): string => `${text}\n\nPreview of ${code(key, 200)}.`;
  return {
    limit,
    commits,
    trusted,
    begin: () => {
      const text =
        `**Previewing ${commits.head.slice(0, 12)}**\n\n` +
        `This comment will be updated with the verdict. If it is not, [the run](${run.url}) ended early and this commit was not checked.`;
      return publish(platform, { key, text: withFooter(text), title: "previewing", state: "pending" }, now);
    },
    finish: ({ text, title, ok }) =>
      publish(platform, { key, text: withFooter(text), title, state: ok ? "success" : "failure" }, now),
    reportDrift: ({ title, text }) => {
      const issue = { key, title: `${scope}: ${title}`.slice(0, 255), text: text && withFooter(text) };
      return tryWrite(() => upsertEntry({ purpose: "drift", ...issue }, issues, platform, now));
    },
  };
}

/** Writes the comment first, because the status links to it. */
async function publish(
  platform: Platform,
  { key, text, title, state }: { key: string; text: string; title: string; state: State },
  now: ForgeContext["now"],
): Promise<WriteResult> {
  const { comments, trusted, run } = platform;
  if (!trusted) return { written: false, reason: "pull requests from forks and Dependabot have no write access" };
  const comment: WriteResult =
    typeof comments === "string"
      ? { written: false, reason: comments }
      : await tryWrite(() => upsertEntry({ key, purpose: "preview", title, text }, comments, platform, now));
  if (comment === superseded) return comment;
  const status = await tryWrite(async () => {
    const url = comment.written ? comment.url : run.url;
    await publishStatus(platform, key, { state, description: title, url });
    return { written: true, url };
  });
  return comment.written && !status.written
    ? { written: false, reason: `the comment was posted, but setting the commit status failed: ${status.reason}` }
    : comment;
}

async function tryWrite(work: () => Promise<WriteResult>): Promise<WriteResult> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof ForgeApiError) return { written: false, reason: error.message };
    throw error;
  }
}
