/** Turns the order of a rollout into dependencies between the nodes' resources. */
import type * as pulumi from "@pulumi/pulumi";
import type { LeaderLast } from "./host/cluster.ts";

/** Gives each node a turn: the members that need a repair, and then the others in the order in which they are added. */
export class RolloutOrder {
  readonly #leader: LeaderLast;
  readonly #resources = new Map<string, pulumi.Resource>();

  constructor(leader: LeaderLast) {
    this.#leader = leader;
  }

  /** Sets the resource that ends a node's turn. */
  add(id: string, resource: pulumi.Resource): void {
    this.#resources.set(id, resource);
  }

  /** Returns the resource that a node's turn follows. It resolves after all nodes have been added. */
  getPrevious(id: string): pulumi.Output<pulumi.Resource> {
    // Test mocks have no such output.
    return this.#leader.repairs.apply((repairs: string[] | undefined) => {
      const order = [...new Set([...(repairs ?? []), ...this.#resources.keys()])].filter((each) =>
        this.#resources.has(each),
      );
      return this.#resources.get(order[order.indexOf(id) - 1] ?? "") ?? this.#leader;
    });
  }
}
