/** Recovery operations on Linux hosts, through SSH and systemd. */
import { shellQuote } from "@quorumkit/schema";
import {
  commandFile,
  configFileName,
  unitConfigDirectory,
  unitName,
} from "@quorumkit/components/internal/plan/systemd-unit.ts";
import { NoResponseError } from "@quorumkit/components/internal/provider/unit/ssh-errors.ts";
import {
  getLogin,
  runRemoteOrThrow,
  startRemote,
  UnreachableError,
} from "@quorumkit/components/internal/provider/unit/ssh.ts";
import { formatIfActive } from "@quorumkit/components/internal/provider/unit/unit-state.ts";
import type { Platform, WaitOptions } from "./platform.ts";
import type { HostsCluster } from "./stack-state.ts";

export function hostsPlatform({ nodes, leaving }: HostsCluster, { signal }: WaitOptions): Platform {
  const getHost = (member: string) => {
    const node = nodes.find(({ id }) => id === member);
    if (node === undefined) throw new Error(`the cluster has no member ${member}`);
    return node.ssh;
  };

  const run = async (member: string, action: string, script: string): Promise<void> => {
    await runRemoteOrThrow(getHost(member), `${action} ${member}`, script, undefined, signal);
  };
  const systemctl = (member: string, verb: string): string => `systemctl ${verb} ${shellQuote(unitName(member))}`;
  const onAll = (step: (member: string) => Promise<unknown>) => Promise.all(nodes.map(({ id }) => step(id)));

  const requireUnit = async (member: string): Promise<true> => {
    await run(member, "checking", `${systemctl(member, "cat")} >/dev/null`).catch((error: unknown) => {
      const cause =
        error instanceof NoResponseError ? "is lost, replace it in target.hosts.list and" : "lacks the unit,";
      const fix =
        `If the host ${cause} run \`pulumi up\`. Then run this command again. ` +
        "Without a quorum that update fails after it has installed the member.";
      throw new Error(`${(error as Error).message}\n${fix}`, { cause: error });
    });
    return true;
  };

  /** The command holds a shared lock, so that `stopAll` can wait for one that an interrupted run has left behind. */
  const exec: Platform["exec"] = async (member, args, output) => {
    const directory = unitConfigDirectory(member);
    const words = [
      "flock",
      "-s",
      directory,
      `${directory}/${commandFile}`,
      ...args,
      "--config",
      `${directory}/${configFileName}`,
    ];
    const login = await getLogin(getHost(member));
    const { ssh, exited } = startRemote(login, words.map(shellQuote).join(" "), output, { signal });
    ssh.stdin.end();
    return exited;
  };

  return {
    withNodes: (work) => work(nodes.map((node) => ({ ...node, checksum: "" }))),

    async stopAll() {
      // A member that cannot be stopped could take part in the old cluster later.
      await onAll(requireUnit);
      for (const { id, ssh } of leaving) {
        const script = formatIfActive(id, "echo active");
        const state = await runRemoteOrThrow(ssh, `checking ${id}`, script, undefined, signal).catch(
          (error: unknown) => {
            // A host that has left the list is usually lost.
            if (error instanceof UnreachableError) return "";
            throw error;
          },
        );
        if (state === "") continue;
        throw new Error(
          `${id} is no longer listed, but it still runs on ${ssh.host} and may have the newest data. ` +
            "List it again and run `pulumi up`, or stop its unit to give up its data.",
        );
      }
      await onAll((id) =>
        run(id, "stopping", `${systemctl(id, "stop")}; flock ${shellQuote(unitConfigDirectory(id))} true`),
      );
    },

    async startAll() {
      await onAll((id) => run(id, "starting", systemctl(id, "start")));
    },

    restart: (member) => run(member, "restarting", systemctl(member, "restart")),
    hasVolume: requireUnit,
    runOneOff: exec,
    exec,
  };
}
