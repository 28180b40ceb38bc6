/** The public planning functions. They reject Outputs, which would otherwise be read as NaN or stringified. */
import { anyArg, requirePlain } from "./plan/args/plain.ts";
import * as plan from "./plan/plan.ts";
import * as alertmanager from "./services/alertmanager.ts";
import * as grafana from "./services/grafana.ts";
import * as loadBalancer from "./services/load-balancer/load-balancer.ts";
import * as config from "./services/prometheus/config.ts";
import * as prometheus from "./services/prometheus/service.ts";

function takingPlain<Planner extends (...args: never[]) => unknown>(planner: Planner): Planner {
  return ((...args) => {
    for (const arg of args) requirePlain(planner.name, arg, [anyArg]);
    return planner(...args);
  }) as Planner;
}

export const planCluster = takingPlain(plan.planCluster);
export const planAlertRules = takingPlain(prometheus.planAlertRules);
export const planPrometheus = takingPlain(prometheus.planPrometheus);
export const prometheusService = takingPlain(prometheus.prometheusService);
export const prometheusConfig = takingPlain(config.prometheusConfig);
export const alertmanagerConfig = takingPlain(alertmanager.alertmanagerConfig);
export const alertmanagerService = takingPlain(alertmanager.alertmanagerService);
export const planAlertmanager = takingPlain(alertmanager.planAlertmanager);
export const grafanaService = takingPlain(grafana.grafanaService);
export const planGrafana = takingPlain(grafana.planGrafana);
export const planLoadBalancer = takingPlain(loadBalancer.planLoadBalancer);
