/** The headers of API keys. The nodes authenticate by them, and the load balancer limits request rates by them. */
import type { NodeConfig } from "./node-config.ts";

/** Returns the lowercase names of the headers that may carry an API key. */
export function keyHeaders({ auth }: Pick<NodeConfig["security"], "auth">): readonly string[] {
  const named = auth.providers.flatMap((provider) =>
    provider.type === "api_key" ? [provider.header.toLowerCase()] : [],
  );
  return [...new Set(["x-api-key", ...named, "api-key"])];
}
