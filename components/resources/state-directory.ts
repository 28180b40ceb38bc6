/** The state directory of nodes that run as local processes. */
import { homedir } from "node:os";
import { isAbsolute, join } from "node:path";

/**
 * Returns `$XDG_STATE_HOME/quorumkit/<project>/<stack>/<name>`, by default below `~/.local/state`. The path is unique per
 * user, project and stack, so they never share data.
 */
export function stateDirectory(project: string, stack: string, name: string): string {
  const configured = process.env["XDG_STATE_HOME"];
  const base = configured !== undefined && isAbsolute(configured) ? configured : join(homedir(), ".local", "state");
  const parts = [project, stack, name].map((part) => part.replaceAll(/[^A-Za-z0-9._-]/g, "_"));
  return join(base, "quorumkit", ...(project === "quorumkit" ? parts.slice(1) : parts));
}
