/** Publishes a preview: a pull request comment and a commit status, or an issue about drift. */
import { code } from "../text/escape.ts";
import { Refused } from "./api.ts";
import type { Forge, Platform, State, Surroundings, Written } from "./forge.ts";
import { openGithub } from "./github.ts";
import { openGitlab } from "./gitlab.ts";
import { keep, overtaken } from "./keep.ts";
import { publishStatus } from "./statuses.ts";

export type { Forge, Surroundings } from "./forge.ts";
export { writeSummary } from "./summary.ts";

const platforms = { github: openGithub, gitlab: openGitlab };

/**
 * Opens the forge of the CI job; throws if a variable is missing. `scope` names what is previewed. Together with the
 * job it is the key of the comment, status and issue, so that one preview never overwrites another.
 */
export function openForge(name: keyof typeof platforms, scope: string, surroundings: Surroundings): Forge {
  const platform = platforms[name](surroundings);
  const { limit, commits, trusted, run, issues, job } = platform;
  const { now } = surroundings;
  const key = job === "" ? scope : `${scope} (${job})`;
  const signed = (text: string): string => `${text}\n\nPreview of ${code(key, 200)}.`;
  return {
    limit,
    commits,
    trusted,
    begin: () => {
      const text =
        `**Previewing ${commits.head.slice(0, 12)}**\n\n` +
        `The verdict comes here. If none does, [the run](${run.url}) has ended early, and nothing is known of this commit.`;
      return tell(platform, { key, text: signed(text), title: "previewing", state: "pending" }, now);
    },
    finish: ({ text, title, ok }) =>
      tell(platform, { key, text: signed(text), title, state: ok ? "success" : "failure" }, now),
    reportDrift: ({ title, text }) => {
      const issue = { key, title: `${scope}: ${title}`.slice(0, 255), text: text && signed(text) };
      return attempt(() => keep({ purpose: "drift", ...issue }, issues, platform, now));
    },
  };
}

/** Writes the comment first, because the status links to it. */
async function tell(
  platform: Platform,
  { key, text, title, state }: { key: string; text: string; title: string; state: State },
  now: Surroundings["now"],
): Promise<Written> {
  const { comments, trusted, run } = platform;
  if (!trusted) return { written: false, reason: "pull requests of forks and of Dependabot may not write here" };
  const comment: Written =
    typeof comments === "string"
      ? { written: false, reason: comments }
      : await attempt(() => keep({ key, purpose: "preview", title, text }, comments, platform, now));
  if (comment === overtaken) return comment;
  const status = await attempt(async () => {
    const url = comment.written ? comment.url : run.url;
    await publishStatus(platform, key, { state, description: title, url });
    return { written: true, url };
  });
  return comment.written && !status.written
    ? { written: false, reason: `the comment is there, but not the commit status: ${status.reason}` }
    : comment;
}

async function attempt(work: () => Promise<Written>): Promise<Written> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof Refused) return { written: false, reason: error.message };
    throw error;
  }
}
