/** The supporting services of the container targets. */
import type { Changes } from "../../support/pulumi-project.ts";
import type { StackSettings } from "../stack.ts";

const off = { enabled: false };

/** All of the test's clients share one address. */
const unlimited = { requests_per_second: 10_000, burst: 1_000 };

/** Clients reach several members through the load balancer. Monitoring is off, because other parts test it. */
export function getServiceOptions({ members, options }: StackSettings): Changes {
  return {
    load_balancer: members === 1 ? off : { rate_limits: { api: unlimited, search: unlimited } },
    api: { tls: off },
    monitoring: { alerting_enabled: false },
    observability: { prometheus: off, alertmanager: off, grafana: off, node_exporter: off, nginx_exporter: off },
    // The mocks of Ollama run on this host.
    ...("inference" in options && { model_servers: { placement: "external" } }),
  };
}
