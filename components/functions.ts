/** The public planning functions. They reject Outputs, which would otherwise be read as NaN or stringified. */
import { anyArg, requirePlain } from "./plan/args/plain.ts";
import * as plan from "./plan/plan.ts";
import * as alertmanager from "./services/alertmanager.ts";
import * as grafana from "./services/grafana.ts";
import * as loadBalancer from "./services/load-balancer/load-balancer.ts";
import * as config from "./services/prometheus/config.ts";
import * as prometheus from "./services/prometheus/service.ts";

function withPlainArgs<Planner extends (...args: never[]) => unknown>(planner: Planner): Planner {
  return ((...args) => {
    for (const arg of args) requirePlain(planner.name, arg, [anyArg]);
    return planner(...args);
  }) as Planner;
}

export const planCluster = withPlainArgs(plan.planCluster);
export const planAlertRules = withPlainArgs(prometheus.planAlertRules);
export const planPrometheus = withPlainArgs(prometheus.planPrometheus);
export const prometheusService = withPlainArgs(prometheus.prometheusService);
export const prometheusConfig = withPlainArgs(config.prometheusConfig);
export const alertmanagerConfig = withPlainArgs(alertmanager.alertmanagerConfig);
export const alertmanagerService = withPlainArgs(alertmanager.alertmanagerService);
export const planAlertmanager = withPlainArgs(alertmanager.planAlertmanager);
export const grafanaService = withPlainArgs(grafana.grafanaService);
export const planGrafana = withPlainArgs(grafana.planGrafana);
export const planLoadBalancer = withPlainArgs(loadBalancer.planLoadBalancer);
