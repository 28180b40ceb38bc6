import { ComposeCluster } from "quorumkit";

const orders = new ComposeCluster("orders", {
  name: "orders",
  system: "coordinator",
  members: 3,
});

export const address = orders.address;
export const prometheus = orders.prometheusAddress;
export const grafana = orders.grafanaAddress;
export const password = orders.grafanaPassword; // secret, for the admin user
