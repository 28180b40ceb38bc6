/** A queue that several teams share: three coordinators, and a separate API key for each team. */
import * as pulumi from "@pulumi/pulumi";
import { LocalCluster, RandomToken } from "quorumkit";

interface TeamQueueArgs {
  teams: string[];
}

export class TeamQueue extends pulumi.ComponentResource {
  readonly address: pulumi.Output<string>;
  /** API keys by team. Secret. */
  readonly keys: pulumi.Output<Record<string, string>>;

  constructor(name: string, { teams }: TeamQueueArgs, options?: pulumi.ComponentResourceOptions) {
    super("example:index:TeamQueue", name, {}, options);
    const parent = this;
    const drawn = teams.map((team) => ({ team, key: new RandomToken(`${name}-key-${team}`, {}, { parent }).token }));
    const cluster = new LocalCluster(
      name,
      {
        name,
        system: "coordinator",
        members: 3,
        security: {
          auth: { enabled: true },
          apiKeys: drawn.map(({ team, key }) => ({ name: team, key, permissions: ["submitter", "worker"] })),
        },
      },
      { parent },
    );
    this.address = cluster.address;
    this.keys = pulumi.secret(pulumi.all(Object.fromEntries(drawn.map(({ team, key }) => [team, key]))));
    this.registerOutputs({ address: this.address, keys: this.keys });
  }
}
