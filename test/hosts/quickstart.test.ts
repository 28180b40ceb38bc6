/** The quick start as it is written, on hosts that have only systemd and sshd. Needs the npm registry and conda-forge. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { runPage } from "../support/quickstart.ts";
import { folderFor } from "../support/temporary.ts";
import { createHostNetwork } from "../systemd/host.ts";
import { addAlertmanagerTemplates, createToolCache } from "./programs.ts";

/**
 * Runs before the clean-up of the page would remove the units. Prometheus must reach all targets, although only sshd and the
 * load balancers listen on all addresses.
 */
const checkListeners = `npx() {
  if [ "$2" = stop ]; then
    $(pulumi stack output monitoringTunnel) &
    curl -fsS --retry 10 --retry-connrefused localhost:3000/api/health
    for attempt in $(seq 60); do
      up=$(curl -fsS localhost:9190/api/v1/targets | jq '[.data.activeTargets[] | select(.health == "up")] | length')
      [ "$up" = 12 ] && break || sleep 1
    done
    [ "$up" = 12 ]
    for namespace in $NETWORK_NAMESPACES; do
      nsenter --net="$namespace" ss -Hlntu | awk '$5 ~ /^(0.0.0.0|\\*|\\[::\\]):/ && $5 !~ /:(22|80|443)$/ { print; found = 1 } END { exit found }'
    done
  fi
  command npx "$@"
}`;

test("the quick start for Linux hosts", async (t) => {
  await using network = await createHostNetwork();
  const a = await network.addHost();
  const b = await network.addHost();
  const c = await network.addHost();
  await addAlertmanagerTemplates(c);
  const folder = folderFor(t);
  const config = join(folder, "ssh_config");
  await writeFile(config, `IdentityFile ${network.identityFile}\nUserKnownHostsFile ${network.knownHostsFile}\n`);
  await runPage(t, "docs/quickstart/hosts.md", {
    hostNetwork: true,
    setUp: checkListeners,
    standIns: { ssh: `exec /usr/bin/ssh -F ${config} "$@"` },
    env: {
      ...(await createToolCache(join(folder, "cache"))),
      HOST_A: a.address,
      HOST_B: b.address,
      HOST_C: c.address,
      STATE_URL: `file://${folder}`,
      NETWORK_NAMESPACES: [a, b, c].map((host) => host.findNetworkNamespace()).join(" "),
    },
  });
});
