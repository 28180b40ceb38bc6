/** Opens the firewalls of the hosts that leave a cluster to the hosts that join it. No resource of the update covers them. */
import { shellQuote } from "@quorumkit/schema";
import { unitConfigDirectory, unitName } from "../../plan/systemd-unit.ts";
import { formatPeerRules, getPeersUnit, rulesFile } from "../../plan/firewall.ts";
import { runRemoteOrThrow, type SshTarget, UnreachableError } from "./ssh.ts";

/** Skips a host that is unreachable or has no firewall. */
export async function admitOnLeavingHost(
  host: SshTarget,
  cluster: string,
  addresses: readonly string[],
): Promise<void> {
  const unit = getPeersUnit(cluster);
  const file = shellQuote(`${unitConfigDirectory(unit)}/${rulesFile}`);
  const script = `[ -f ${file} ] || exit 0; cat >> ${file}; systemctl reload-or-restart ${shellQuote(unitName(unit))}`;
  await runRemoteOrThrow(host, "admitting the new hosts", script, formatPeerRules(cluster, addresses)).catch(
    (error: unknown) => {
      if (!(error instanceof UnreachableError)) throw error;
    },
  );
}
