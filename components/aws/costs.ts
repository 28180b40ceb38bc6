/** Estimates what the AWS stacks cost while idle. docs/aws.md shows the result for the example. Pure. */

const hoursPerMonth = 730;

/** In US dollars per month. */
const prices = {
  "EKS cluster": 0.1 * hoursPerMonth,
  "NAT gateway": 0.045 * hoursPerMonth,
  "public IPv4 address": 0.005 * hoursPerMonth,
  "Network Load Balancer": 0.0225 * hoursPerMonth,
  "c6a.large with the Auto Mode fee": (0.0765 + 0.00918) * hoursPerMonth,
  "GiB of gp3": 0.08,
  "hosted zone": 0.5,
  // HTTPS and the 10 s interval cost one dollar each.
  "health check": 2.5,
  // Four metrics and two alarms.
  "monitored bucket replica": 1.4,
  secret: 0.4,
};

const basis = "list prices of us-east-1 in June 2026";

export const extendedSupportSurcharge = 0.5 * hoursPerMonth;

export type Quantities = Partial<Record<keyof typeof prices, number>>;

export function getMonthlyCost(quantities: Quantities): number {
  return listItems(quantities).reduce((sum, { cost }) => sum + cost, 0);
}

export function describeCosts(subject: string, quantities: Quantities): string {
  return [
    `${subject} costs about $${getMonthlyCost(quantities).toFixed(0)} a month, plus traffic, requests and stored backups (${basis}):`,
    ...listItems(quantities).map(
      ({ item, count, cost }) => `${`$${cost.toFixed(2)}`.padStart(10)}  ${count} x ${item}`,
    ),
  ].join("\n");
}

function listItems(quantities: Quantities): { item: string; count: number; cost: number }[] {
  return Object.entries(quantities)
    .filter(([, count]) => count > 0)
    .map(([item, count]) => ({ item, count, cost: count * prices[item as keyof typeof prices] }));
}
