/**
 * `quorumkit:host:BalancerTrust`: makes the running load balancers trust a new CA before the nodes switch to it. Their own
 * resources are updated after the nodes, and then drop the old CA.
 */
import { unitConfigDirectory } from "../../plan/systemd-unit.ts";
import { fileNames } from "../../plan/clustered.ts";
import { balancerTrustInputs } from "../../resources/host/inputs/units.ts";
import { createHandler } from "../core/create-handler.ts";
import type { Handler } from "../core/handler.ts";
import { inspectUnit, reloadUnit, writeUnitFiles } from "./remote-unit.ts";

export const balancerTrust: Handler = createHandler(balancerTrustInputs, {
  getId: ({ name }) => unitConfigDirectory(name),

  async update(_context, inputs) {
    const { name, serviceUser, caCertificate } = inputs;
    for (const host of inputs.hosts) {
      const { active, files } = await inspectUnit(host, name, [fileNames.caFile]);
      const trusted = files[fileNames.caFile];
      if (trusted === undefined || trusted === caCertificate) continue;
      const both = trusted.includes(caCertificate) ? trusted : `${trusted}\n${caCertificate}`;
      await writeUnitFiles(
        host,
        name,
        { [fileNames.caFile]: both },
        { mode: "0440", owner: "root", group: serviceUser },
      );
      if (active) await reloadUnit(host, name);
    }
    return inputs;
  },
});
