/** Finds models that were added directly on a backend since its last health check, when a client asks for an unknown one. */
import { setTimeout as delay } from "node:timers/promises";
import type { FastifyInstance } from "fastify";
import * as z from "zod";
import type { BackendClient } from "../proxy/backend-client.ts";
import type { Backend, Fleet } from "../types.ts";
import { isStarting } from "./catalog.ts";

const refreshPath = "/api/v1/inference/refresh";
const refreshResponse = z.object({ models: z.array(z.string()) });

interface ModelDiscoveryOptions {
  fleet: Pick<Fleet, "list" | "holders" | "refresh" | "onChange">;
  client: Pick<BackendClient, "getFromNode">;
  now: () => number;
  /** Minimum time between two polls of a backend, however many requests and nodes ask. Default 500. */
  intervalMilliseconds?: number;
  /** How long a refresh waits for backends, nodes and the store. Default 2,000. */
  timeoutMilliseconds?: number;
}

export class ModelDiscovery {
  /** Updates this node's catalog with the models that the healthy or starting backends of all nodes have now. Never rejects. */
  readonly refresh: () => Promise<void>;
  readonly #options: ModelDiscoveryOptions;
  readonly #pollLocal: () => Promise<unknown>;

  constructor(options: ModelDiscoveryOptions) {
    const { fleet, intervalMilliseconds = 500 } = options;
    this.#options = options;
    this.refresh = throttle(() => this.#refreshCluster(), intervalMilliseconds);
    this.#pollLocal = throttle(() => {
      // Mistyped names must not use up the rate limit of a hosted API.
      const polled = this.#listResponsive().filter(({ local, api }) => local && api === "ollama");
      return Promise.allSettled(polled.map(({ name }) => fleet.refresh(name)));
    }, intervalMilliseconds);
  }

  /** Adds the route through which other nodes make this one poll its backends. */
  routes(app: FastifyInstance): void {
    const config = { access: "admin", peers: true, waits: true, audited: false } as const;
    app.get(refreshPath, { schema: { hide: true }, config }, async () => {
      await this.#pollLocal();
      const local = this.#options.fleet.list().filter((backend) => backend.local);
      return { models: [...new Set(local.flatMap(({ models }) => models.map(({ name }) => name)))] };
    });
  }

  /** Omits the backends that are down, because a request would wait for them in vain. */
  #listResponsive(): Backend[] {
    const { fleet, now } = this.#options;
    return fleet.list().filter((backend) => backend.healthy || isStarting(backend, now()));
  }

  async #refreshCluster(): Promise<void> {
    const { fleet, timeoutMilliseconds = 2_000 } = this.#options;
    const signal = AbortSignal.timeout(timeoutMilliseconds);
    const timeout = new Promise((resolve) => {
      signal.addEventListener("abort", resolve, { once: true });
    });
    const nodeUrls = new Set(this.#listResponsive().flatMap(({ local, nodeUrl }) => (local ? [] : [nodeUrl])));
    const [lists] = await Promise.all([
      Promise.all(Array.from(nodeUrls, (url) => this.#pollNode(url, signal))),
      Promise.race([this.#pollLocal(), timeout]),
    ]);
    // The other nodes announce their new models through the store, which may take longer than their responses.
    const announced = Promise.withResolvers<undefined>();
    const check = (): void => {
      if (lists.flat().every((model) => fleet.holders(model).length > 0)) announced.resolve(undefined);
    };
    const unsubscribe = fleet.onChange(check);
    check();
    await Promise.race([announced.promise, timeout]);
    unsubscribe();
  }

  /** Returns the models of another node's backends, or none if the node is down or too old to have the route. */
  async #pollNode(nodeUrl: string, signal: AbortSignal): Promise<string[]> {
    try {
      const { body } = await this.#options.client.getFromNode(nodeUrl, refreshPath, signal);
      return refreshResponse.parse(await body.json()).models;
    } catch {
      return [];
    }
  }
}

/** Starts at most one run per interval. Callers share the next run, so none gets a result from before its call. */
function throttle<Result>(run: () => Promise<Result>, intervalMilliseconds: number): () => Promise<Result> {
  let cooldown: Promise<unknown> = Promise.resolve();
  let next: Promise<Result> | undefined;
  return () =>
    (next ??= cooldown.then(() => {
      next = undefined;
      cooldown = delay(intervalMilliseconds, undefined, { ref: false });
      return run();
    }));
}
